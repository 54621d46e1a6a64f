# shellcheck shell=bash disable=SC2154  # the variables of project.sh
# The scenario of --clouds: a Linode node, then the drill, failover and failback of the AWS rehearsal, against mocks.

# shellcheck source=scripts/rehearsal-parts/scenario.sh
. scripts/rehearsal-parts/scenario.sh

# shellcheck disable=SC2034  # for scripts/demo
python_packages=(go-task-bin awscli 'moto[server]')
mock_address=10.77.0.1 aws_port=5000 linode_port=8001
primary_hosts=(master-1 worker-1)

# The other workers stay off until a mock boots them as its machines.
boot() { lab up --bare --off --servers 1 && power on && Tests/Lab/mirror .lab "$k3s_version"; }

# power on|off: switches the hosts of the primary site.
power() {
  local host action=start
  [ "$1" = on ] || action='kill'
  for host in "${primary_hosts[@]}"; do lab "$action" "$host" || return; done
}

run_scenario() {
  create_small_project
  start_mocks
  create_cluster
  add_linode
  run_failover_scenario
  task status
  say 'The unplanned failover powered off the Linode machine to keep its disk, and the failback created another.'
  show helix-infra pool list
  say 'AWS and Linode were mocks. scripts/aws-rehearsal runs the same failover in your AWS account.'
}

create_small_project() {
  create_project "$repository/Tests/Support/Doubles/AWS:$state/aws/bin:" \
    "LAB_FOLDER=$repository/.lab" LAB_NAME=demo 'LAB_SPARE=worker-3 worker-4' \
    "AWS_ENDPOINT_URL=http://$mock_address:$aws_port" AWS_EC2_METADATA_DISABLED=true \
    AWS_ACCESS_KEY_ID=mock AWS_SECRET_ACCESS_KEY=mock AWS_DEFAULT_REGION=eu-central-1 \
    "LINODE_URL=http://$mock_address:$linode_port" LINODE_TOKEN=linode-token-of-the-tests
  sed -i -E '/(master|worker)-[2-9]:/d' "$work/inventory/hosts.yaml"
  sed -i 's/agents: 2/agents: 1/' "$work/inventory/clouds/aws.yaml"
}

start_mocks() {
  part 'AWS and Linode are MOCKS in this demo: no account is used, and their machines boot on this machine'
  mkdir "$state/aws"
  {
    setsid --fork "$work/run" "$repository/Tests/Support/Doubles/AWS/moto" "$state/aws" $mock_address $aws_port
    setsid --fork "$work/run" LAB_SPARE=worker-2 "$repository/Tests/Support/Doubles/LinodeAPI/fake-linode" "$state/linode" \
      --address $mock_address --port $linode_port --machines "$repository/Tests/Lab/programs/cloud-machine"
  } </dev/null >.build/demo-mocks.log 2>&1
  local deadline=$((SECONDS + 120))
  until [[ -e $state/aws/endpoint && -e $state/linode ]]; do
    ((SECONDS < deadline)) || fail 'the mocks did not start' 'read .build/demo-mocks.log'
    sleep 1
  done
}

helix() { show helix-infra "$@"; }

# kubectl_at SITE ARGUMENT…: the mock boots the target's server on its first spare host.
kubectl_at() {
  local host=worker-3
  [ "$1" != home ] || host=master-1
  prompt kubectl "${@:2}"
  lab exec "$host" -- k3s kubectl "${@:2}"
}

create_cluster() {
  part 'Create a bucket and an idle EC2 target (mock), and a cluster of one server and one agent'
  task setup
  task setup:clouds --auto-approve --summary
  task apply --auto-approve --summary
}

add_linode() {
  part 'Add a Linode node (mock); a pool of a fixed size needs no autoscaler'
  edit inventory/linode.yaml 's/^\( *\)maximum: .*/\1minimum: 1\n\1maximum: 1/'
  task linode --auto-approve --summary
  show helix-infra pool list
}

suggest_commands() {
  cat <<'END'
  .build/demo/run task failover:status
  .build/demo/run helix-infra failover drill pilot-light
  .build/demo/run helix-infra pool list
END
}

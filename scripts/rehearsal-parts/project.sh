# shellcheck shell=bash disable=SC2154  # the variables of scripts/aws-rehearsal
# The rehearsal's inventory, cluster and application.

# The node port in application.yaml.
readonly app_port=30080

# random_hex BYTES
random_hex() { od -An -v -N "$1" -t x1 /dev/urandom | tr -d ' \n'; }

create_target() {
  part 'Create the bucket and the failover target'
  write_project
  [[ $uses_role == no ]] || create_role
  # The bucket and its keys do not exist yet.
  sed -i 's/etcd-s3/# &/' inventory/cluster.yaml
  helix apply playbooks/failover.yaml --auto-approve --summary
  create_s3_keys
  sed -i 's/# etcd-s3/etcd-s3/' inventory/cluster.yaml
}

write_project() {
  export KUBECONFIG=$directory/secrets/kubeconfig KUBECACHEDIR=$directory/state/kubectl
  # A process that keeps connections open would also keep the directory's lock.
  unset HELIX_KEEP_CONNECTIONS
  mkdir -p inventory/group_vars playbooks manifests
  cp -r "$repository"/playbooks/{failover.yaml,restic} playbooks
  cp "$repository/playbooks/k3s.yaml" playbooks/site.yaml
  cp "$parts/application.yaml" playbooks/restic/cronjob.yaml manifests
  random_hex 32 >secrets/k3s-token
  random_hex 32 >secrets/restic-password
  printf %s "s3:https://s3.$region.amazonaws.com/$prefix/volumes" >state/restic-repositories
  write_inventory
  # The only code for tests: their program points the project at the mocks, and the report states that.
  [[ -z ${REHEARSAL_MOCK_HOOK:-} ]] || show "$REHEARSAL_MOCK_HOOK"
}

write_inventory() {
  cat >inventory/hosts.yaml <<END
k3s_cluster:
  hosts:
    home-1: { ansible_host: $home_address, ansible_user: admin, host_key: "$host_key" }
END
  echo 'ansible_ssh_private_key_file: secrets/ssh-key' >inventory/group_vars/all.yaml
  cat >inventory/cluster.yaml <<END
cluster: $cluster
kubeconfig: secrets/kubeconfig
k3s:
  version: $k3s_version
  servers: k3s_cluster
  token: { secret: k3s-token }
  server-config:
    disable: [traefik]
    secrets-encryption: true
    etcd-s3: true
    etcd-s3-bucket: $prefix
    etcd-s3-region: $region
    etcd-s3-folder: home
    etcd-s3-access-key: { secret: s3-access-key }
    etcd-s3-secret-key: { secret: s3-secret-key }
END
  cat >inventory/aws.yaml <<END
account: "$account"
region: $region
authorized-keys: ["$(<secrets/ssh-key.pub)"]
allow: [$allow]
buckets: [$prefix]
targets:
  $target:
    platform: ec2
    instance-type: $instance_type
    disk-size: $disk_size
    snapshot-bucket: $prefix
    ports: [$app_port]
    restore: { command: playbooks/restic/volumes restore, backup: playbooks/restic/volumes backup }
    checks: ["curl -fsS --max-time 10 http://\$HELIX_ADDRESS:$app_port/rows | grep -x A"]
    dns: { zone: $zone, name: app.$prefix.internal, home: [$home_address] }
END
}

create_s3_keys() {
  local keys
  keys=$(capture query 'AccessKey.[AccessKeyId, SecretAccessKey]' iam create-access-key --user-name "$prefix-backup")
  printf %s "${keys%$'\t'*}" >secrets/s3-access-key
  printf %s "${keys#*$'\t'}" >secrets/s3-secret-key
  # IAM is eventually consistent.
  retry 120 'S3 to accept the new access key' are_s3_keys_accepted
}

are_s3_keys_accepted() (
  unset AWS_SESSION_TOKEN AWS_SECURITY_TOKEN AWS_CREDENTIAL_EXPIRATION
  AWS_ACCESS_KEY_ID=$(<secrets/s3-access-key) AWS_SECRET_ACCESS_KEY=$(<secrets/s3-secret-key) \
    aws s3api list-objects-v2 --bucket "$prefix" >/dev/null
)

create_cluster() {
  part 'Install k3s and the application'
  helix apply --auto-approve --summary
  show kubectl apply -f manifests
  show kubectl -n shop create secret generic restic \
    --from-file=REPOSITORIES=state/restic-repositories --from-file=RESTIC_PASSWORD=secrets/restic-password \
    --from-file=AWS_ACCESS_KEY_ID=secrets/s3-access-key --from-file=AWS_SECRET_ACCESS_KEY=secrets/s3-secret-key
  show kubectl -n shop rollout status deployment/shop --timeout=10m
  # restic resolves the name of S3.
  show kubectl -n kube-system rollout status deployment/coredns --timeout=10m
}

# kubectl_at SITE ARGUMENT…: helix-infra points the kubeconfig at the active site.
kubectl_at() { show kubectl "${@:2}"; }

write_application_row() { show kubectl -n shop exec deployment/shop -- sh -c "echo $1 >>/data/rows"; }

back_up_application() {
  HELIX_CLAIMS=shop/uploads HELIX_BACKUP=row-a show timeout --foreground 15m playbooks/restic/volumes backup
}

require_application_rows() {
  retry 120 "rows ${*:2} at site $1" are_rows_served "$@"
  echo "The DNS record points at site $1, which serves the rows: ${*:2}" | log
}

# are_rows_served SITE ROW…: a private zone resolves only in its VPC, so the address comes from the Route 53 API.
are_rows_served() {
  local address rows site=$target
  address=$(query "ResourceRecordSets[?Type=='A'].ResourceRecords[].Value" route53 list-resource-record-sets \
    --hosted-zone-id "$zone") || return
  [[ $address != "$home_address" ]] || site=home
  [[ -n $address ]] || { echo 'the DNS record does not exist' >&2 && return 1; }
  rows=$(curl -fsS --max-time 10 "http://$address:$app_port/rows" | paste -s -d ' ') || return
  echo "the DNS record points at site $site, which serves the rows: $rows" >&2
  [[ "$site $rows" == "$*" ]]
}

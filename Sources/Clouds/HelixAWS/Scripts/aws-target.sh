# Shell functions that list the machines of a failover target.

# The names of the target's Auto Scaling groups.
server_group=${server_group?}
agent_group=${agent_group?}
# The tag that stores a machine's SSH host key.
key_tag=${key_tag?}

. aws-cli.sh # from the caller

# `helix_machines CLI STATES ARGUMENT…` describes the machines in the comma-separated states. CLI is aws or helix_aws.
helix_machines() {
  helix_cli=$1 helix_states=$2
  shift 2
  "$helix_cli" ec2 describe-instances --filters "Name=instance-state-name,Values=$helix_states" \
    "Name=tag:aws:autoscaling:groupName,Values=$server_group,$agent_group" "$@"
}

# `helix_machines_without_key CLI` prints the IDs of running machines whose host key tag is absent or empty.
helix_machines_without_key() {
  helix_machines "$1" running --output text \
    --query "Reservations[].Instances[] | [?!(Tags[?Key=='$key_tag' && Value!=''])].InstanceId"
}

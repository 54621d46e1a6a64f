# Stops the machines of an Auto Scaling group, which keep their disks. Prints the aws CLI's output.

group=${group?}

set -e
. aws-cli.sh # from the caller
# The group would otherwise terminate a stopped machine as unhealthy.
aws autoscaling suspend-processes --auto-scaling-group-name "$group" \
  --scaling-processes ReplaceUnhealthy AZRebalance
listed=$(aws ec2 describe-instances --filters "Name=tag:aws:autoscaling:groupName,Values=$group" \
  Name=instance-state-name,Values=pending,running \
  --query 'Reservations[].Instances[].[State.Name, InstanceId]' --output text)
# EC2 refuses to stop a pending machine (cloud-custodian/cloud-custodian#6014), so those come last.
for machine in $(printf '%s\n' "$listed" | LC_ALL=C sort -r | tr '\t' :); do
  id=${machine#*:}
  case $machine in pending:*) aws ec2 wait instance-running --instance-ids "$id" ;; esac
  aws ec2 stop-instances --instance-ids "$id"
done

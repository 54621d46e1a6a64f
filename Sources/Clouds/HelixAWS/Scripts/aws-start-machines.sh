# Starts the stopped machines of an Auto Scaling group, and sets its size. Prints the aws CLI's output.

group=${group?}
size=${size?}

set -e
. aws-cli.sh # from the caller
# A machine that AWS replaced would return without its node, and etcd would lose a voting member.
aws autoscaling suspend-processes --auto-scaling-group-name "$group" \
  --scaling-processes ReplaceUnhealthy AZRebalance

# The first server has the restored data, and servers are ordered by LaunchTime, which each start sets (botocore's
# description of Instance). So stopped machines start in that order, each in its own second.
stopped=$(aws ec2 describe-instances --filters "Name=tag:aws:autoscaling:groupName,Values=$group" \
  Name=instance-state-name,Values=stopping,stopped \
  --query 'Reservations[].Instances[].[LaunchTime, InstanceId]' --output text)
for id in $(printf '%s\n' "$stopped" | LC_ALL=C sort | cut -f 2); do
  aws ec2 wait instance-stopped --instance-ids "$id"
  sleep 1
  aws ec2 start-instances --instance-ids "$id"
done
aws autoscaling set-desired-capacity --auto-scaling-group-name "$group" --desired-capacity "$size"

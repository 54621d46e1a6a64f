# Replaces the tags from which cluster-autoscaler reads the labels of a new node. Prints the aws CLI's output.

group=${group?}
# The prefix of the tag keys.
prefix=${prefix?}
# The wanted tags, as a JSON list.
tags=${tags?}

set -ef
. aws-cli.sh # from the caller
keys=$(aws autoscaling describe-tags --filters "Name=auto-scaling-group,Values=$group" --output text \
  --query "Tags[?starts_with(Key, '$prefix')].Key")
for key in $keys; do
  case $tags in *"\"$key\""*) continue ;; esac
  aws autoscaling delete-tags --tags "ResourceId=$group,ResourceType=auto-scaling-group,Key=$key"
done
aws autoscaling create-or-update-tags --tags "$tags"

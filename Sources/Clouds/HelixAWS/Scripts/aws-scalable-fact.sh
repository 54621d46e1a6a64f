# Prints one JSON object for each Auto Scaling group, node group or ECS service of a target: its `name`, its `arn`, and
# whether it `isTagged`.

platform=${platform?}
# The name of the target's stack, which is also that of its EKS or ECS cluster.
stack=${stack?}
tag=${tag?}

. aws-cli.sh # from the caller
# `list ARGUMENT…` sets `names`, and exits if the request fails or the cluster does not exist.
list() {
  names=$(helix_aws "$@" --output text) && return
  case $names in *ResourceNotFoundException* | *ClusterNotFoundException*) exit 0 ;; esac
  printf '%s\n' "$names"
  exit 1
}

case $platform in
ec2)
  helix_aws autoscaling describe-auto-scaling-groups --auto-scaling-group-names "$stack-servers" "$stack-agents" \
    --query "AutoScalingGroups[].{name: AutoScalingGroupName, arn: AutoScalingGroupARN, isTagged: !!(Tags[?Key=='$tag'])}"
  ;;
eks)
  list eks list-nodegroups --cluster-name "$stack" --query nodegroups
  for name in $names; do
    helix_aws eks describe-nodegroup --cluster-name "$stack" --nodegroup-name "$name" \
      --query "nodegroup.{name: nodegroupName, arn: nodegroupArn, isTagged: !!(tags.\"$tag\")}" || exit
  done
  ;;
ecs)
  list ecs list-services --cluster "$stack" --query serviceArns
  for name in $names; do
    helix_aws ecs describe-services --cluster "$stack" --services "$name" --include TAGS \
      --query "services[].{name: serviceName, arn: serviceArn, isTagged: !!(tags[?key=='$tag'])}" || exit
  done
  ;;
esac

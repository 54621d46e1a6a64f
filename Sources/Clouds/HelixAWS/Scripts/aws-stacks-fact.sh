# Prints three JSON lists: the region's stacks, its Auto Scaling groups, and the cluster's ECS clusters.

# The prefix of the names of the cluster's stacks.
prefix=${prefix?}

. aws-cli.sh # from the caller
helix_aws cloudformation describe-stacks --query 'Stacks[].{name: StackName, tags: Tags}' || exit
helix_aws autoscaling describe-auto-scaling-groups \
  --query 'AutoScalingGroups[].{name: AutoScalingGroupName, size: DesiredCapacity, tags: Tags}' || exit
# DescribeClusters takes at most 100 names, so the clusters of others are skipped.
services=$(helix_aws ecs list-clusters --output text \
  --query "clusterArns[?contains(@, '/$prefix')]") || {
  # Credentials without access to ECS have deployed nothing there.
  case $services in *AccessDenied*) services= ;; *) printf '%s\n' "$services"; exit 1 ;; esac
}
[ -n "$services" ] || { echo '[]'; exit 0; }
# shellcheck disable=SC2086  # One argument for each ARN.
helix_aws ecs describe-clusters --clusters $services \
  --query 'clusters[].{name: clusterName, size: runningTasksCount}'

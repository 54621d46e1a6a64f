# Sets the minimum and desired size of an EKS node group, if it exists. Prints the aws CLI's output.

cluster=${cluster?}
# The start of its name.
group=${group?}
size=${size?}
# True to keep a desired size that is greater.
is_minimum=${is_minimum?}

set -e
. aws-cli.sh
name=$(aws eks list-nodegroups --cluster-name "$cluster" --output text --query "nodegroups[?starts_with(@, '$group-')]")
if [ -z "$name" ]; then
  [ "$size" != 0 ] || exit 0
  echo "cluster $cluster has no node group $group; apply the playbook that creates its stack" >&2
  exit 1
fi
set -- --cluster-name "$cluster" --nodegroup-name "$name"
# EKS refuses an update during another one. The CLI's waiter would also wait for a degraded group.
while
  state=$(aws eks describe-nodegroup "$@" --output text \
    --query 'nodegroup.[status, scalingConfig.minSize, scalingConfig.desiredSize]') || exit
  case $state in CREATING* | UPDATING*) true ;; *) false ;; esac
do sleep 3; done
read -r _ minimum desired <<END
$state
END
wanted=$size
if $is_minimum && [ "$desired" -gt "$size" ]; then wanted=$desired; fi
set -- "$@" --scaling-config "minSize=$size,desiredSize=$wanted"
if [ "$minimum $desired" != "$size $wanted" ]; then
  aws eks update-nodegroup-config "$@"
elif ! $is_minimum; then
  # cluster-autoscaler resizes the Auto Scaling group, and EKS may not report that size yet.
  aws eks update-nodegroup-config "$@" || true
fi

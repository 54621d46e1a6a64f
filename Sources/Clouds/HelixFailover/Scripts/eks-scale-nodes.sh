# Sets the minimum and desired size of an EKS node group, if it exists. Prints the aws CLI's output.

cluster=${cluster?}
# The start of its name.
group=${group?}
# `off` for no nodes, `full` for the group's maximum, or a minimum that keeps a greater desired size.
size=${size?}

set -e
. aws-cli.sh # from the caller
name=$(aws eks list-nodegroups --cluster-name "$cluster" --output text --query "nodegroups[?starts_with(@, '$group-')]")
if [ -z "$name" ]; then
  [ "$size" != off ] || exit 0
  echo "cluster $cluster has no node group $group; apply the playbook that creates its stack" >&2
  exit 1
fi
set -- --cluster-name "$cluster" --nodegroup-name "$name"
# EKS refuses an update during another one. The CLI's waiter would also wait for a degraded group.
while
  state=$(aws eks describe-nodegroup "$@" --output text \
    --query 'nodegroup.[status, scalingConfig.minSize, scalingConfig.desiredSize, scalingConfig.maxSize]') || exit
  case $state in CREATING* | UPDATING*) true ;; *) false ;; esac
do sleep 3; done
read -r _ minimum desired maximum <<END
$state
END
case $size in
off) least=0 wanted=0 ;;
full) least=$maximum wanted=$maximum ;;
*) least=$size wanted=$((desired > size ? desired : size)) ;;
esac
set -- "$@" --scaling-config "minSize=$least,desiredSize=$wanted"
if [ "$minimum $desired" != "$least $wanted" ]; then
  aws eks update-nodegroup-config "$@"
elif [ "$size" = off ]; then
  # cluster-autoscaler resizes the Auto Scaling group, and EKS may not report that size yet.
  aws eks update-nodegroup-config "$@" || true
fi

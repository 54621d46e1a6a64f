# Sets the minimum and desired size of an EKS node group, if it exists. Prints the aws CLI's output.

cluster=${cluster?}
group=${group?}
size=${size?}
# True to keep a desired size that is greater.
is_minimum=${is_minimum?}

set -e
. aws-cli.sh
set -- --cluster-name "$cluster" --nodegroup-name "$group"
# EKS refuses an update during another one. The CLI's waiter would also wait for a degraded group.
while
  state=$(helix_aws eks describe-nodegroup "$@" --output text \
    --query 'nodegroup.[status, scalingConfig.minSize, scalingConfig.desiredSize]') || {
    case $size/$state in 0/*ResourceNotFoundException*) exit 0 ;; esac
    helix_report "$state"
    exit 1
  }
  case $state in CREATING* | UPDATING*) true ;; *) false ;; esac
do sleep 3; done
read -r _ minimum desired <<END
$state
END
wanted=$size
if $is_minimum && [ "$desired" -gt "$size" ]; then wanted=$desired; fi
[ "$minimum $desired" = "$size $wanted" ] ||
  aws eks update-nodegroup-config "$@" --scaling-config "minSize=$size,desiredSize=$wanted"

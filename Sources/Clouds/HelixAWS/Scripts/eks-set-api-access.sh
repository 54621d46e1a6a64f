# Sets the networks that may reach an EKS cluster's API, and waits for the update. Prints only errors.

cluster=${cluster?}
# The networks, as a JSON list.
networks=${networks?}

set -e
. aws-cli.sh # from the caller
# The update of an interrupted run may still be in progress, and EKS refuses one that changes nothing (aws/aws-cdk#14698).
aws eks wait cluster-active --name "$cluster"
update=$(helix_aws eks update-cluster-config --name "$cluster" --query update.id --output text --resources-vpc-config \
  "{\"endpointPublicAccess\": true, \"endpointPrivateAccess\": true, \"publicAccessCidrs\": $networks}") ||
  case $update in
  *'already at the desired configuration'*) exit 0 ;;
  *) helix_report "$update"; exit 1 ;;
  esac
set -- --name "$cluster" --update-id "$update" --output text
while
  status=$(aws eks describe-update "$@" --query update.status) || exit
  [ "$status" = InProgress ]
do sleep 3; done
[ "$status" = Successful ] || { aws eks describe-update "$@" --query 'update.errors[].errorMessage' >&2; exit 1; }

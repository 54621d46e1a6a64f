# Prints JSON values: the EKS cluster with its tags and network or null, and its instances.

cluster=${cluster?}

. aws-cli.sh # from the caller
found=$(helix_aws eks describe-cluster --name "$cluster" \
  --query 'cluster.{arn: arn, tags: tags, network: resourcesVpcConfig}') ||
  case $found in
  *ResourceNotFoundException*) echo 'null []'; exit 0 ;;
  *) printf '%s\n' "$found"; exit 1 ;;
  esac
printf '%s\n' "$found"
helix_aws ec2 describe-instances --filters "Name=tag:eks:cluster-name,Values=$cluster" \
  Name=instance-state-name,Values=pending,running \
  --query 'Reservations[].Instances[].{state: State.Name, address: PublicIpAddress, tags: Tags}'

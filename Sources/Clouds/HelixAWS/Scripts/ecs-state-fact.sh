# Prints JSON values: the ECS cluster with its tags or null, its services, and the addresses of its load balancer.

# The name of the cluster and of its stack.
cluster=${cluster?}

. aws-cli.sh # from the caller
found=$(helix_aws ecs describe-clusters --clusters "$cluster" --include TAGS \
  --query "clusters[?status=='ACTIVE'] | [0].{arn: clusterArn, tags: tags}") || { printf '%s\n' "$found"; exit 1; }
printf '%s\n' "$found"
[ "$found" != null ] || { echo '[] null'; exit 0; }
services=$(helix_aws ecs list-services --cluster "$cluster" --query serviceArns --output text) ||
  { printf '%s\n' "$services"; exit 1; }
echo '['
separator=
# DescribeServices takes at most ten names.
for service in $services; do
  printf %s "$separator"
  described=$(helix_aws ecs describe-services --cluster "$cluster" --services "$service" \
    --query 'services[0].{name: serviceName, size: desiredCount}') || { printf 'null]\n%s\n' "$described"; exit 1; }
  printf '%s\n' "$described"
  separator=,
done
echo ']'
helix_aws cloudformation describe-stacks --stack-name "$cluster" \
  --query "Stacks[0].Outputs[?OutputKey=='Addresses'] | [0].OutputValue"

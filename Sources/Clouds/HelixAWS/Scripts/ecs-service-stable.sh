# Succeeds if a service runs all its tasks, and its load balancer reports them as healthy.

cluster=${cluster?}
service=${service?}
# The number of tasks that was requested.
wanted=${wanted?}

set -e
. aws-cli.sh # from the caller
# The condition of botocore's waiter ServicesStable, whose ten minutes are too short to drain a load balancer.
# shellcheck disable=SC2016  # The backticks are JMESPath's.
state=$(aws ecs describe-services --cluster "$cluster" --services "$service" --output text --query \
  'services[0].[length(deployments) == `1` && runningCount == desiredCount, desiredCount, loadBalancers[0].targetGroupArn]')
read -r is_stable count targets <<END
$state
END
[ "$is_stable" = True ]
# The API is eventually consistent (botocore's description of RunTask), and the idle service is stable too.
[ "$count" -ge "$wanted" ]
[ "$targets" != None ] || exit 0
# A running task is not a target that receives traffic until it has passed its health checks.
healthy=$(aws elbv2 describe-target-health --target-group-arn "$targets" \
  --query "length(TargetHealthDescriptions[?TargetHealth.State=='healthy'])")
[ "$healthy" -ge "$count" ]

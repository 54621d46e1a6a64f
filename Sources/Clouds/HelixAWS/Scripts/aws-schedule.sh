# Creates or postpones a one-time schedule of EventBridge Scheduler.

name=${name?}
# The time until the request is sent, in seconds.
delay=${delay?}
# The request: `SERVICE:operation`, and its parameters in JSON.
operation=${operation?}
input=${input?}
# The stack, and the logical ID of the role that sends the request.
stack=${stack?}
role=${role?}

set -e
. aws-cli.sh # from the caller
role=$(aws cloudformation describe-stack-resource --stack-name "$stack" --logical-resource-id "$role" \
  --query StackResourceDetail.PhysicalResourceId --output text)
caller=$(aws sts get-caller-identity --query Arn --output text)
partition=$(echo "$caller" | cut -d : -f 2)
account=$(echo "$caller" | cut -d : -f 5)
set -- --name "$name" --flexible-time-window Mode=OFF \
  --schedule-expression "at($(date -u -d "@$(($(date +%s) + delay))" +%Y-%m-%dT%H:%M:%S))" \
  --target "{\"Arn\": \"arn:$partition:scheduler:::aws-sdk:$operation\",
    \"RoleArn\": \"arn:$partition:iam::$account:role/$role\", \"Input\": $(helix_json "$input")}"
! aws scheduler update-schedule "$@" 2>/dev/null || exit 0
# A new role is refused until IAM has propagated it (hashicorp/terraform-provider-aws internal/service/scheduler).
attempts=0
until errors=$(aws scheduler create-schedule "$@" 2>&1); do
  attempts=$((attempts + 1))
  case $errors in *'to assume the role'*) [ "$attempts" -ge 40 ] || { sleep 3; continue; } ;; esac
  printf '%s\n' "$errors" >&2
  exit 1
done

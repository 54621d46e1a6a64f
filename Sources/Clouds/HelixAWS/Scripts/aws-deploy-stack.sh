# Deploys the CloudFormation template on stdin. If that fails, it prints the newest failed events on stderr.

stack=${stack?}
# The cluster's name, for the stack's tag.
cluster=${cluster?}
# The template to use instead if the deployed one contains the marker; may be empty.
drill_variant=${drill_variant?}
drill_marker=${drill_marker?}

. aws-cli.sh # from the caller
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
# Without the final newline, because the next plan compares the exact text.
printf '%s' "$(cat)" >"$directory/template.yaml"

# A stack whose creation failed is empty and can only be deleted. A stack that an interrupted run left with only a
# change set is empty too.
status=$(helix_aws cloudformation describe-stacks --stack-name "$stack" \
  --query 'Stacks[0].StackStatus') || true
case $status in '"ROLLBACK_COMPLETE"' | '"CREATE_FAILED"' | '"REVIEW_IN_PROGRESS"')
  aws cloudformation delete-stack --stack-name "$stack"
  aws cloudformation wait stack-delete-complete --stack-name "$stack" ;;
*_COMPLETE'"')
  if [ -n "$drill_variant" ]; then
    deployed=$(aws cloudformation get-template --stack-name "$stack" --query TemplateBody --output text) || exit 1
    case $deployed in *"$drill_marker"*)
      printf '%s' "$(printf '%s' "$drill_variant")" >"$directory/template.yaml" ;;
    esac
  fi ;;
esac

aws cloudformation deploy --stack-name "$stack" --template-file "$directory/template.yaml" \
  --capabilities CAPABILITY_NAMED_IAM --no-fail-on-empty-changeset \
  --tags "helix-cluster=$cluster" || {
  # CloudFormation uses the caller's permissions, and reports a denial only in these events.
  helix_report "$(aws cloudformation describe-stack-events --stack-name "$stack" --output text --query \
    "StackEvents[?ends_with(ResourceStatus, 'FAILED')].[LogicalResourceId, ResourceStatusReason]" |
    head -n 5)"
  # A change set that fails its validation, as for an existing bucket, has no stack events (aws/aws-cdk-cli#970). An
  # older CLI lacks this command.
  aws cloudformation describe-events --stack-name "$stack" --filters FailedEvents=true --output text --query \
    'OperationEvents[?ValidationStatusReason].[LogicalResourceId, ValidationStatusReason]' 2>/dev/null | head -n 5 >&2
  exit 1
}

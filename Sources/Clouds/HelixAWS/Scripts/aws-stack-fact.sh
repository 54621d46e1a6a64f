# Prints a stack's status as JSON, or "absent". If its template differs from the given one, it then prints the changes
# of a temporary change set, or {"impossible": REASON}.

name=${name?}
template=${template?}
# The template to use instead if the deployed one contains the marker; may be empty.
drill_variant=${drill_variant?}
drill_marker=${drill_marker?}

. aws-cli.sh # from the caller
# A stack's template is exactly what was sent (GetTemplate, "TemplateStage: Original"), which had no final newline.
template=$(printf '%s' "$template")
status=$(helix_aws cloudformation describe-stacks --stack-name "$name" \
  --query 'Stacks[0].StackStatus') || {
  case $status in *'does not exist'*) echo '"absent"'; exit 0 ;; esac
  printf '%s\n' "$status"
  exit 1
}
printf '%s\n' "$status"
case $status in '"ROLLBACK_COMPLETE"' | *_FAILED'"' | *_IN_PROGRESS'"') exit 0 ;; esac
there=$(helix_aws cloudformation get-template --stack-name "$name" \
  --query TemplateBody --output text) || { printf '%s\n' "$there"; exit 1; }
case $there in *"$drill_marker"*) template=$(printf '%s' "${drill_variant:-$template}") ;; esac
# CloudFormation ignores an update that changes only DependsOn (aws/aws-cdk issue 21496). Such a difference would
# remain, and every plan and status would create a change set.
without_order() { printf '%s\n' "$1" | sed '/^    DependsOn: /d'; }
if [ "$(without_order "$there")" = "$(without_order "$template")" ]; then exit 0; fi

set -- --stack-name "$name" --change-set-name "helix-plan-$$"
made=$(helix_aws cloudformation create-change-set "$@" --capabilities CAPABILITY_NAMED_IAM \
  --template-body "$template") || { printf '%s\n' "$made"; exit 1; }
trap 'helix_aws cloudformation delete-change-set "$@" >/dev/null' EXIT
while
  state=$(helix_aws cloudformation describe-change-set "$@" --query Status) || {
    printf '%s\n' "$state"
    exit 1
  }
  case $state in '"CREATE_PENDING"' | '"CREATE_IN_PROGRESS"') true ;; *) false ;; esac
do sleep 1; done
case $state in '"FAILED"')
  why=$(helix_aws cloudformation describe-change-set "$@" --query StatusReason)
  case $why in
  # The aws CLI detects an empty change set by these messages (awscli/customizations/cloudformation/deployer.py).
  *"didn't contain changes"* | *'No updates are to be performed'*) ;;
  *) printf '{"impossible": %s}\n' "$why"; exit 0 ;;
  esac ;;
esac
helix_aws cloudformation describe-change-set "$@" --query 'Changes[].ResourceChange'

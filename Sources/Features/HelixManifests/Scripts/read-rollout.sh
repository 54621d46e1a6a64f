# Reads the state of one object into the variables of rollout-state.sh, and exits if the API cannot be read.
#
# For a chart, the object is its Job, and the positional parameters are the arguments of `helix_chart`.

# A case of `ObjectRollout.Check`.
check=${check?}
# The object as one line of JSON, its namespace (empty if it has none), and its name.
stub=${stub?}
namespace=${namespace?}
name=${name?}
# For a ready check, the resource type of the object; otherwise empty.
resource_type=${resource_type?}
# The jsonpath of the phase record's entries that exist once the ready check's phase has been ready, or empty.
was_ready_path=${was_ready_path?}

. kubectl.sh
. phase-record.sh
. rollout-state.sh
. chart-state.sh

# Reads the result of a deleted Job from the events of the last Job with its name.
#
# A ready check can name a Job of a chart or of Flux, which its `ttlSecondsAfterFinished` deletes whether it
# completed or failed. Reasons: kubernetes/kubernetes pkg/controller/job/job_controller.go.
# Events expire after an hour, so a Job without any counts as complete if its phase has been ready before.
helix_read_deleted_job() {
  helix_events=$(helix_kubectl get events ${namespace:+-n "$namespace"} \
    --field-selector "involvedObject.kind=Job,involvedObject.name=$name" --sort-by=.metadata.creationTimestamp \
    -o jsonpath='{range .items[*]}{.involvedObject.uid}|{.reason}{"\n"}{end}') || exit 1
  reason=$(printf '%s\n' "$helix_events" | awk -F '|' '
    $2 ~ /^(Completed|PodFailurePolicy|FailedIndexes|.*Exceeded)$/ { result[$1] = $2 }
    { job = $1 }
    END { print result[job] }')
  case $reason in
  Completed) complete=True ;;
  "")
    reason='not found'
    [ -n "$was_ready_path" ] || return 0
    helix_recorded=$(helix_read_record "$was_ready_path") || exit 1
    [ -z "$helix_recorded" ] || complete=True ;;
  *) failed=True ;;
  esac
}

if [ -n "$resource_type" ]; then
  helix_states=$(helix_kubectl get "$resource_type" ${namespace:+-n "$namespace"} \
    --field-selector "metadata.name=$name" -o jsonpath="$helix_state_path") || exit 1
else
  helix_states=$(printf '%s\n' "$stub" | helix_kubectl get -f - -o jsonpath="$helix_state_path") || exit 1
fi
helix_read_state "$helix_states"
if [ "$check" = chart ]; then
  helix_chart "$@"
elif [ "$check" = job ] && [ -n "$resource_type" ] && [ -z "$helix_object" ]; then
  helix_read_deleted_job
fi

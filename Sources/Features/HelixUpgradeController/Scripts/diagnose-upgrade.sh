# Prints why the nodes of the UpgradePlan $1, or only its node $2, are not upgraded. Both are optional.
#
# The last line that matches `UpgradeDiagnosis.knownErrors` wins, so the most specific evidence comes last.

# Text in the selector of a disruption budget that a drain lifts.
lifted=${lifted?}
# The pattern of the known error for a Job that has not restarted k3s.
not_restarted=${not_restarted?}

. kubectl.sh
. unrestarted-nodes.sh

helix_served || { echo "k3s is not running on this host"; exit 0; }
if [ -n "$2" ] && [ -n "$(helix_unrestarted_nodes "$1" "$2")" ]; then
  echo "the Job on $2 has $not_restarted"
  exit 0
fi
helix_of="upgrade.cattle.io/plan${1:+=$1}${2:+,upgrade.cattle.io/node=$2}"
helix_own() { helix_kubectl -n system-upgrade "$@"; }

helix_available=$(helix_own get deployment system-upgrade-controller --ignore-not-found \
  -o jsonpath='{.status.availableReplicas}') && echo "controller available: ${helix_available:-none}"

helix_row='budget {.metadata.namespace}/{.metadata.name} {.status.disruptionsAllowed} {.spec.selector}{"\n"}'
helix_kubectl get poddisruptionbudgets.policy -A -o jsonpath="{range .items[*]}$helix_row{end}" |
  awk -v lifted="$lifted" '$3 == "0" && !index($0, lifted) { print "budget " $2 " allows no disruption" }'

helix_row='plan{"\t"}{.metadata.name}{"\n"}{range .status.conditions[*]}{.reason}: {.message}{"\n"}{end}'
helix_own get plans.upgrade.cattle.io -o jsonpath="{range .items[*]}$helix_row{end}" |
  awk -F '\t' -v plan="$1" -v node="$2" '
    $1 == "plan" { selected = plan == "" || $2 == plan; next }
    node != "" && index($0, " failed on Node ") && !index($0, " failed on Node " node ":") { next }
    selected { sub(/ failed on Node [^:]*: /, "&failed: "); print }'

# A row for each pod, followed by why its containers wait or how they exited.
helix_row='pod{"\t"}{.metadata.name}{"\t"}{.metadata.labels.job-name}{"\t"}{.status.phase}{"\t"}'
helix_row=$helix_row'{.metadata.creationTimestamp}{"\n"}'
for helix_list in initContainerStatuses containerStatuses; do
  helix_row="$helix_row{range .status.${helix_list}[*]}{.name}: {.state.waiting.reason} {.state.waiting.message}"
  helix_row=$helix_row'{.state.terminated.reason} {.state.terminated.message}{"\n"}{end}'
done
helix_rows=$(helix_own get pods -l "$helix_of" -o jsonpath="{range .items[*]}$helix_row{end}")

# A Job that fails repeatedly leaves a pod each time. Only its newest pod counts, unless that has succeeded, and
# only the three newest of those are examined.
helix_pods=$(printf '%s\n' "$helix_rows" | awk -F '\t' '
  $1 == "pod" && $5 >= at[$3] { at[$3] = $5; row[$3] = $5 "\t" $4 "\t" $2 }
  END { for (job in row) print row[job] }' | sort |
  awk -F '\t' '$2 != "Succeeded" { print $3 }' | tail -n 3)
# shellcheck disable=SC2086  # One word for each pod.
helix_pods=$(printf ' %s ' $helix_pods)

# Events outlive their cause, so only those of the examined pods count.
helix_own get events -o jsonpath='{range .items[*]}{.involvedObject.name}{"\t"}{.reason}: {.message}{"\n"}{end}' |
  awk -F '\t' -v pods="$helix_pods" 'index(pods, " " $1 " ") { print $2 }'
printf '%s\n' "$helix_rows" | awk -F '\t' -v pods="$helix_pods" '
  $1 == "pod" { selected = index(pods, " " $2 " "); next }
  selected { print }'
for helix_pod in $helix_pods; do
  helix_own logs "$helix_pod" --all-containers --tail=15 2>/dev/null
done

helix_own get jobs -l "$helix_of" \
  -o jsonpath='{range .items[*]}{.metadata.name} {.status.conditions[?(@.type=="Failed")].reason}{"\n"}{end}' |
  awk '$2 != "" { print "job " $1 " failed: " $2 }'

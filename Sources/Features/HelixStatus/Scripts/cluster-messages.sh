# Prints the state of nodes, upgrade plans, pods, components and backups, from a server's API. The last line is `asked`.
#
# answered objects, answered pods  the list is complete
# unlisted ERROR                   discovery or a list failed, so objects may be missing
# pods COUNT                       the number of pods that are not ready
# backups-unlisted ERROR           Velero is installed, but its objects could not be listed
#
# All other lines are tab-separated rows: node, flannel, plan, restarts, pod, component, unmanaged, installer,
# velero-Schedule and velero-Backup.

# The JSONPath template that prints the rows node, flannel, plan, component, unmanaged and job.
helix_template=${helix_template?}
# The JSONPath template that prints the rows velero-Schedule and velero-Backup.
helix_backup_template=${helix_backup_template?}

. kubectl.sh

helix_api() { helix_kubectl_within 30 --request-timeout=12s "$@"; }
helix_unlisted() {
  printf '%s %.300s\n' "${2:-unlisted}" "$(printf '%s\n' "$1" | grep -iE '^(error|unable|the connection)' | head -n 1)"
}

# One `kubectl get` lists all resource types. It prints nothing if one of them is unknown, so they are taken from
# discovery. Discovery also exits with 1 if an aggregated API such as metrics-server is down, which does not matter here.
helix_resources=$(helix_api api-resources -o name 2>&1) ||
  printf '%s\n' "$helix_resources" | awk '
    $0 == "nodes" { listed = 1 }
    /(fluxcd|cattle|velero)[.a-z]*\// { failed = 1 }
    END { exit !listed || failed }' || helix_unlisted "$helix_resources"
helix_types='' IFS='
'
set -f
for helix_type in $helix_resources; do
  case $helix_type in
  *[!a-z.]*) ;;
  kustomizations.kustomize.toolkit.fluxcd.io | helmreleases.helm.toolkit.fluxcd.io | *.source.toolkit.fluxcd.io | \
    fluxinstances.fluxcd.controlplane.io | helmcharts.helm.cattle.io | plans.upgrade.cattle.io)
    helix_types=$helix_types$helix_type, ;;
  esac
done

# If the request for one type fails, kubectl prints the others and exits with 1.
if helix_objects=$(helix_api get "nodes,${helix_types}jobs.batch" -A -o jsonpath="$helix_template" 2>&1)
then echo answered objects
else helix_unlisted "$helix_objects"; fi

# Pods. The API's table is short and has the familiar status word; the complete pods of a large cluster would be
# hundreds of megabytes. Finished pods are skipped: those that completed, those that their node evicted, and the failed
# pods of a Job that completed later. The table lacks the phase, and may show an evicted pod as Error or
# ContainerStatusUnknown. A pod that is always restarted fails only by eviction, and its controller has replaced it.
helix_pods() { helix_api get pods -A -o wide -L job-name --field-selector="$1" --no-headers; }
{
  helix_pods status.phase!=Succeeded,status.phase!=Failed &&
    helix_pods status.phase=Failed,spec.restartPolicy!=Always && echo helix-answered
  printf '\nhelix-objects\n%s\n' "$helix_objects"
} | awk '
  BEGIN { OFS = "\t" }
  $0 == "helix-objects" { FS = OFS; next }
  FS != OFS {
    if ($0 == "helix-answered") answered = 1
    # Restarts may be three words: 31 (2m ago).
    age = $6 ~ /^[(]/ ? 8 : 6
    # The restarts of the installer of a HelmChart are part of its component state.
    if ($(age + 5) ~ /^helm-install-/) print "restarts", $1, $(age + 5), $5
    if (split($3, ready, "/") != 2 || ready[1] == ready[2]) next
    if ($4 ~ /^(Completed|Succeeded|Evicted|NodeShutdown|Terminated|Preempting)$/) next
    pod[++pods] = $1 OFS $2 OFS $3 OFS $4 OFS $age OFS $(age + 2); job[pods] = $1 "/" $(age + 5)
    next }
  # Only the labels of upgrade plans are printed; a node may have a hundred others.
  $1 == "node" {
    labels = $4; plans = ""
    while (match(labels, "\"plan[.]upgrade[.]cattle[.]io/[^\"]*\":\"[^\"]*\"")) {
      plan = substr(labels, RSTART, RLENGTH); labels = substr(labels, RSTART + RLENGTH)
      gsub("\"", "", plan); sub(".*[.]io/", "", plan); plans = plans plan " " }
    server = $4 ~ "node-role[.]kubernetes[.]io/control-plane" ? "server" : "agent"
    $4 = plans; $1 = "node" OFS server; print }
  $1 == "flannel" && $3 $4 != "" { print }
  $1 == "plan" && ++shown <= 100 { print }
  ($1 == "component" && $2 != "Node" && $2 != "Plan") || $1 == "unmanaged" { print }
  $1 == "job" && $4 == "True" { done[$2 "/" $3] = 1 }
  $1 == "job" && $3 ~ /^helm-install-/ { $1 = "installer"; print }
  END {
    # Health depends on the pods of kube-system, so all of them are printed.
    for (i = 1; i <= pods; i++) if (!(job[i] in done) && (++n <= 200 || job[i] ~ "^kube-system/")) print "pod", pod[i]
    if (answered) printf "answered pods\npods %d\n", n }'

# Velero's objects have their own request, so that a failure does not hide the nodes and components.
case $helix_resources in *schedules.velero.io*)
  if helix_backups=$(helix_api get schedules.velero.io,backups.velero.io -A -o jsonpath="$helix_backup_template" 2>&1)
  then printf '%s\n' "$helix_backups" | awk '/^velero-/'
  else helix_unlisted "$helix_backups" backups-unlisted; fi ;;
esac
echo asked

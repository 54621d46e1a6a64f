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

helix_api() { NO_PROXY='*' timeout 30 /usr/local/bin/k3s kubectl --request-timeout=12s "$@"; }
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
helix_types=$(printf '%s\n' "$helix_resources" | grep -xE \
  -e '(kustomizations\.kustomize|helmreleases\.helm|[a-z]*\.source)\.toolkit\.fluxcd\.io' \
  -e 'fluxinstances\.fluxcd\.controlplane\.io|helmcharts\.helm\.cattle\.io|plans\.upgrade\.cattle\.io' | tr '\n' ,)

# If the request for one type fails, kubectl prints the others and exits with 1.
if helix_objects=$(helix_api get "nodes,${helix_types}jobs.batch" -A -o jsonpath="$helix_template" 2>&1)
then echo answered objects
else helix_unlisted "$helix_objects"; fi

# Nodes. Only the labels of upgrade plans are printed; a node may have a hundred others.
printf '%s\n' "$helix_objects" | awk '
  BEGIN { FS = OFS = "\t" }
  $1 == "flannel" && $3 $4 != "" { print }
  $1 != "node" { next }
  { labels = $4; plans = ""
    while (match(labels, "\"plan[.]upgrade[.]cattle[.]io/[^\"]*\":\"[^\"]*\"")) {
      plan = substr(labels, RSTART, RLENGTH); labels = substr(labels, RSTART + RLENGTH)
      gsub("\"", "", plan); sub(".*[.]io/", "", plan); plans = plans plan " " }
    server = $4 ~ "node-role[.]kubernetes[.]io/control-plane" ? "server" : "agent"
    $4 = plans; $1 = "node" OFS server; print }'

# Upgrade plans.
printf '%s\n' "$helix_objects" | grep '^plan' | head -n 100

# Pods. The API's table is short and has the familiar status word; the complete pods of a large cluster would be
# hundreds of megabytes. Finished pods are skipped: those that completed, those that their node evicted, and the failed
# pods of a Job that completed later. The table lacks the phase, and may show an evicted pod as Error or
# ContainerStatusUnknown. A pod that is always restarted fails only by eviction, and its controller has replaced it.
helix_pods=$({
  for helix_phase in status.phase!=Succeeded,status.phase!=Failed status.phase=Failed,spec.restartPolicy!=Always; do
    helix_api get pods -A -o wide -L job-name --field-selector="$helix_phase" --no-headers || exit 1
  done && echo helix-answered
} | awk '
  $0 == "helix-answered" { print "answered"; next }
  # Restarts may be three words: 31 (2m ago).
  { age = $6 ~ /^[(]/ ? 8 : 6 }
  # The restarts of the installer of a HelmChart are part of its component state.
  $(age + 5) ~ /^helm-install-/ { print "restarts\t" $1 "\t" $(age + 5) "\t" $5 }
  split($3, ready, "/") != 2 || ready[1] == ready[2] { next }
  $4 ~ /^(Completed|Succeeded|Evicted|NodeShutdown|Terminated|Preempting)$/ { next }
  { print "pod\t" $1 "\t" $2 "\t" $3 "\t" $4 "\t" $age "\t" $(age + 2) "\t" $(age + 5) }')
printf '%s\n' "$helix_objects" "$helix_pods" | awk -F '\t' '
  $1 == "job" { if ($4 == "True") done[$2 "/" $3] = 1; next }
  $1 == "restarts" { print; next }
  $1 == "answered" { print "answered pods"; print "pods", n + 0; next }
  $1 != "pod" || ($2 "/" $8) in done { next }
  # Health depends on the pods of kube-system, so all of them are printed.
  { ++n }
  n <= 200 || $2 == "kube-system" { print "pod\t" $2 "\t" $3 "\t" $4 "\t" $5 "\t" $6 "\t" $7 }'

# Components, and the Jobs that install HelmCharts.
printf '%s\n' "$helix_objects" | awk 'BEGIN { FS = OFS = "\t" }
  ($1 == "component" && $2 != "Node" && $2 != "Plan") || $1 == "unmanaged" { print }
  $1 == "job" && $3 ~ /^helm-install-/ { $1 = "installer"; print }'

# Velero's objects have their own request, so that a failure does not hide the nodes and components.
case $helix_resources in *schedules.velero.io*)
  if helix_backups=$(helix_api get schedules.velero.io,backups.velero.io -A -o jsonpath="$helix_backup_template" 2>&1)
  then printf '%s\n' "$helix_backups" | awk '/^velero-/'
  else helix_unlisted "$helix_backups" backups-unlisted; fi ;;
esac
echo asked

# `helix_chart NAMESPACE NAME TARGET-NAMESPACE [replaced]` completes the state of a HelmChart's Job, after
# `helix_read_state`. For a Job of earlier content it sets `outdated` and clears the result. For a complete Job it
# sets `behind` to the workloads that are not rolled out. `ChartRollout` explains why the Job's age counts.

# `date -u -d` of uutils 0.0.30 is off by an hour in time zones with daylight saving time.
helix_seconds() { [ -n "$1" ] && TZ=UTC date -d "$(echo "$1" | tr T ' ' | tr -d Z)" +%s; }

# shellcheck disable=SC2034,SC2154  # The variables are those of rollout-state.sh.
helix_chart() {
  outdated=$deleted behind=''
  if [ -n "$4" ] && [ -n "$helix_object" ]; then
    # When helix-infra last changed the chart.
    helix_changed=$(helix_seconds "$(helix_kubectl -n "$1" get helmcharts.helm.cattle.io "$2" --show-managed-fields \
      -o jsonpath='{range .metadata.managedFields[?(@.manager=="helix-infra")]}{.time}{"\n"}{end}' |
      sort | tail -n 1)") || exit 1
    # The clocks of two API servers may differ by 2 seconds.
    [ "$(helix_seconds "$created")" -ge "$((helix_changed - 2))" ] || outdated=yes
  fi
  [ -z "$outdated" ] || complete='' failed='' message='' reason='not recreated for the current chart yet'
  # A ready check, which has no target namespace, can name a chart that was handed over. helm-controller deletes the Job
  # of such a chart (k3s-io/helm-controller pkg/controllers/chart/chart.go, `OnChange`).
  if [ -z "$3$helix_object" ]; then
    helix_unmanaged=$(helix_kubectl -n "$1" get helmcharts.helm.cattle.io --field-selector "metadata.name=$2" \
      -o jsonpath='{.items[?(@.metadata.annotations.helmcharts\.helm\.cattle\.io/unmanaged)].kind}') || exit 1
    [ -z "$helix_unmanaged" ] || complete=True reason='not needed for an unmanaged chart'
  fi
  [ "$complete" = True ] || return 0
  # The Helm release, the object, and the progress of its rollout.
  helix_row='{.metadata.annotations.meta\.helm\.sh/release-name}|{.kind}/{.metadata.namespace}/{.metadata.name}'
  helix_row=$helix_row'|{.metadata.generation}|{.status.observedGeneration}'
  helix_row=$helix_row'|{.status.updatedReplicas}{.status.updatedNumberScheduled}'
  helix_row=$helix_row'|{.spec.replicas}{.status.desiredNumberScheduled}|{.status.readyReplicas}{.status.numberReady}'
  helix_row=$helix_row'|{.status.replicas}|{.spec.updateStrategy.type}|{.spec.updateStrategy.rollingUpdate.partition}'
  helix_place=${3:+--namespace=$3}
  helix_workloads=$(helix_kubectl get deployments,daemonsets,statefulsets "${helix_place:--A}" \
    -o jsonpath="{range .items[*]}$helix_row"'{"\n"}{end}') || exit 1
  # Old pods count as ready, so all existing pods must be updated (kubectl pkg/polymorphichelpers/rollout_status.go).
  # No controller updates pods with `OnDelete` or below a partition (helm pkg/kube/ready.go, `statefulSetReady`).
  behind=$(printf '%s\n' "$helix_workloads" | awk -F '|' -v release="$2" '
    { expected = $9 == "OnDelete" ? 0 : ($8 + 0 > $6 + 0 ? $8 : $6) - $10 }
    $1 == release && ($3 != $4 || $5 + 0 < expected || $7 + 0 < $6 + 0) { print $2 }' |
    head -n 5 | tr '\n' ' ')
}

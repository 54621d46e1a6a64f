# `helix_chart NAMESPACE NAME TARGET-NAMESPACE [replaced]` completes the state of a HelmChart's Job, after
# `helix_read_state`. For a Job of earlier content it sets `outdated` and clears the result. For a complete Job it
# sets `undeployed` to the status of a release that is not deployed, or else `behind` to the workloads that are not
# rolled out. `ChartRollout` explains why the Job's age and the release's status count.

. kubectl.sh
. workload-rollout.sh
. api-time.sh
. helm-releases.sh

# `helix_workloads_behind NAME NAMESPACE-FLAG` prints up to five workloads of a release that are not rolled out.
# shellcheck disable=SC2154  # The variables are those of workload-rollout.sh.
helix_workloads_behind() {
  helix_row="$helix_workload_row"'|{.metadata.annotations.meta\.helm\.sh/release-name}'
  helix_workloads=$(helix_kubectl get deployments,daemonsets,statefulsets "$2" \
    -o jsonpath="{range .items[*]}$helix_row"'{"\n"}{end}') || return
  printf '%s\n' "$helix_workloads" | while read -r helix_row; do
    helix_read_workload "$helix_row"
    [ "$helix_appended" != "$1" ] || helix_is_rolled_out || echo "$helix_object"
  done | head -n 5 | tr '\n' ' '
}

# `helix_undeployed_status NAME TARGET-NAMESPACE` prints the status of a release's newest revision, unless it is deployed.
helix_undeployed_status() {
  helix_releases=$(helix_release_revisions "$1") || return
  printf '%s\n' "$helix_releases" | awk -F '[/ ]' -v target="$2" '
    (target == "" || $1 == target) && !seen[$1]++ && $3 != "deployed" { print $3; exit }'
}

# shellcheck disable=SC2034,SC2154  # The variables are those of rollout-state.sh.
helix_chart() {
  outdated=$deleted undeployed='' behind=''
  if [ -n "$4" ] && [ -n "$helix_object" ]; then
    # When helix-infra last changed the chart.
    helix_changed=$(helix_api_time "$(helix_kubectl -n "$1" get helmcharts.helm.cattle.io "$2" --show-managed-fields \
      -o jsonpath='{range .metadata.managedFields[?(@.manager=="helix-infra")]}{.time}{"\n"}{end}' |
      sort | tail -n 1)") || exit 1
    # The clocks of two API servers may differ by 2 seconds.
    [ "$(helix_api_time "$created")" -ge "$((helix_changed - 2))" ] || outdated=yes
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
  # The release of a chart that was handed over has no Job, and belongs to its new manager.
  [ -z "$helix_object" ] || undeployed=$(helix_undeployed_status "$2" "$3") || exit 1
  if [ -n "$undeployed" ]; then
    complete='' reason="complete, but the Helm release is $undeployed"
  else
    helix_place=${3:+--namespace=$3}
    behind=$(helix_workloads_behind "$2" "${helix_place:--A}") || exit 1
  fi
}

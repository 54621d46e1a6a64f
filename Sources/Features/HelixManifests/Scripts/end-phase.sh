# Records that a phase is ready, and hands the charts of a `once` phase over to other managers.

# The merge patch for the phase record.
patch=${patch?}
# The namespace and the name of each such chart.
set -- "$@"

. kubectl.sh
. phase-record.sh

# k3s's helm-controller skips a chart with this annotation (k3s-io/helm-controller pkg/controllers/chart), so its
# next version does not restore the old values.
while [ $# -gt 0 ]; do
  helix_chart=$(helix_kubectl -n "$1" get helmchart.helm.cattle.io "$2" --ignore-not-found -o name)
  [ -z "$helix_chart" ] ||
    helix_kubectl -n "$1" annotate --overwrite helmchart.helm.cattle.io "$2" helmcharts.helm.cattle.io/unmanaged=true
  shift 2
done
helix_write_record "$patch"

# Stops a chart's Job, and deletes Helm's records of the failed revisions. `FailedRelease` explains the order.

# The namespace and name of the HelmChart, and the namespace of its release.
namespace=${namespace?}
name=${name?}
target=${target?}

. kubectl.sh
. chart-state.sh

status=$(helix_undeployed_status "$name" "$target") || exit
[ "$status" = failed ] || exit 0

job=helm-install-$name
attempts=0
# The Job is suspended in each round, because helm-controller may be replacing it. Helm has 30 seconds to exit.
while :; do
  helix_kubectl -n "$namespace" patch job "$job" -p '{"spec":{"suspend":true}}' >/dev/null ||
    [ -z "$(helix_kubectl -n "$namespace" get job "$job" --ignore-not-found -o name || echo unknown)" ] || exit 1
  pods=$(helix_kubectl -n "$namespace" get pods -l "job-name=$job" -o name \
    --field-selector status.phase!=Succeeded,status.phase!=Failed) || exit
  [ -n "$pods" ] || break
  attempts=$((attempts + 1))
  if [ "$attempts" -ge 60 ]; then
    echo "$pods in namespace $namespace has not stopped; check its node" >&2
    exit 1
  fi
  sleep 2
done
helix_kubectl -n "$target" delete secrets,configmaps -l "owner=helm,name=$name,status=failed"

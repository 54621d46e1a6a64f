# Scales cluster-autoscaler to zero in a restored cluster. Prints kubectl's output and a note.
#
# The Deployment's manifest has no `replicas`, so no later apply starts it again.

deployment=${deployment?}
# Whether k3s is still starting. If so, the script retries for two minutes, and succeeds in any case.
awaits_api=${awaits_api?}

. kubectl.sh
. webhooks.sh

stop() {
  found=$(helix_kubectl -n kube-system get deployment "$deployment" --ignore-not-found -o name) || return
  [ -z "$found" ] || helix_despite_webhooks helix_kubectl -n kube-system scale deployment "$deployment" --replicas=0
}

if $awaits_api; then
  deadline=$(($(date +%s) + 120))
  until stop || [ "$(date +%s)" -ge "$deadline" ]; do sleep 2; done
  exit 0
fi

stop || {
  echo "cannot stop $deployment, which may delete machines with their volumes within ten minutes"
  echo "fix the error above, then run here as root: k3s kubectl -n kube-system scale deployment $deployment --replicas=0"
  exit 1
} >&2
[ -z "$found" ] || echo "helix-note warning: stopped $deployment; copy the data that you need from its machines," \
  "then run here as root: k3s kubectl -n kube-system scale deployment $deployment --replicas=1"

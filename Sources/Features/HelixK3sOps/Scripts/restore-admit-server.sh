# Lets a restored server register and update its Node despite unreachable webhooks. Prints kubectl's output.
#
# k3s starts the pod network only after it has patched its Node (k3s pkg/agent/run.go, `startNetwork`), and a webhook's
# pods need that network (longhorn/longhorn issue 12642).

node=${node?}
# The name of the configuration that exists while a move has paused the webhooks.
marker=${marker?}

. kubectl.sh
. webhooks.sh

# Ends every pause that does not belong to a move, such as one that a reboot has interrupted.
resume_webhooks() {
  all=$(helix_kubectl get mutatingwebhookconfigurations,validatingwebhookconfigurations \
    -o jsonpath='{range .items[*]}{.kind}/{.metadata.name} {.metadata.annotations.helix\.infra/paused}{"\n"}{end}')
  case $all in *"/$marker "*) return ;; esac
  annotated=$(printf '%s\n' "$all" | sed -n 's/ ..*//p')
  # shellcheck disable=SC2086  # Each configuration is one word.
  [ -z "$annotated" ] || helix_set_webhooks resume $annotated
}

# The limit exceeds the longest timeout of a webhook, so that the error names it.
dry_run() { helix_kubectl_within 60 --request-timeout=50s "$@" --dry-run=server; }

try_requests() {
  existing=$(helix_kubectl get node "$node" --ignore-not-found -o name)
  if [ -z "$existing" ]; then
    printf '{"apiVersion":"v1","kind":"Node","metadata":{"name":"%s"}}' "$node" | dry_run create --validate=false -f -
    existing=$(helix_kubectl get nodes -o name | sed -n 1p)
  fi
  [ -z "$existing" ] || dry_run annotate --overwrite "$existing" helix.infra/retry=dry-run
}

# Controllers also update the Node, to remove the taints that keep a webhook's pods from it.
is_configured() {
  journalctl -o cat --no-pager _SYSTEMD_INVOCATION_ID="$(systemctl show -p InvocationID k3s.service | cut -d= -f2)" |
    grep -q 'Annotations and labels have' || return
  taints=$(helix_kubectl get node "$node" -o jsonpath='{.spec.taints[*].key}') || return
  case $taints in *kubernetes.io/uninitialized* | *kubernetes.io/not-ready* | *kubernetes.io/unreachable*) return 1 ;; esac
}

admit() {
  if try_requests 2>&1 | grep 'failed calling webhook'; then return 1; fi
  helix_has_paused_webhooks || return 0
  deadline=$(($(date +%s) + 180))
  until is_configured || [ "$(date +%s)" -ge "$deadline" ]; do
    # k3s retries only when its Node changes (`configureNode`).
    helix_kubectl annotate --overwrite node "$node" "helix.infra/retry=$(date +%s)" >/dev/null || :
    sleep 3
  done
  helix_kubectl annotate node "$node" helix.infra/retry-
}

resume_webhooks
# The health checks that follow decide whether the server has started, but no webhook may stay paused.
helix_despite_webhooks admit || resume_webhooks

# Shell functions that wait until the pods that a taint evicts are replaced.

. kubectl.sh

# `helix_ready_pods` prints `NODE NAMESPACE/KIND/OWNER` for each ready pod that its owner can replace on another node.
helix_ready_pods() (
  pod='{.spec.nodeName}|{.metadata.namespace}|{.metadata.ownerReferences[*].kind}|{.metadata.ownerReferences[*].name}'
  pod=$pod'|{.status.conditions[?(@.type=="Ready")].status}|{.metadata.deletionTimestamp}{"\n"}'
  pods=$(helix_kubectl get pods --all-namespaces -o jsonpath="{range .items[*]}$pod{end}") || exit 1
  printf '%s\n' "$pods" | tr ' ' , | awk -F '|' '
    $3 != "" && $3 !~ /^(DaemonSet|Job|Node)$/ && $5 == "True" && $6 == "" { print $1, $2 "/" $3 "/" $4 }'
)

# `helix_await_replacements NODE BEFORE SECONDS` waits until each owner of a pod on the node has as many ready pods as
# in BEFORE, an earlier output of `helix_ready_pods`.
helix_await_replacements() (
  printf '%s\n' "$2" | cut -d ' ' -f 1 | grep -qxF "$1" || exit 0
  deadline=$(($(date +%s) + $3)) missing='the API did not list the pods'
  while :; do
    # The first pause lets the controller manager start the eviction.
    sleep 5
    if current=$(helix_ready_pods); then
      missing=$(printf '%s\n' "$2" - "$current" | awk -v node="$1" '
        $0 == "-" { is_current = 1; next }
        is_current { lacks[$2]--; next }
        { lacks[$2]++; if ($1 == node) affected[$2] = 1 }
        END { for (owner in affected) if (lacks[owner] > 0) print owner }' | sort)
      [ -n "$missing" ] || exit 0
    fi
    [ "$(date +%s)" -lt "$deadline" ] || break
  done
  printf '%s\n' "pods that were evicted from $1 have no ready replacement, so no further node is tainted:" "$missing" \
    'helix-cause: evicted-pods' >&2
  exit 1
)

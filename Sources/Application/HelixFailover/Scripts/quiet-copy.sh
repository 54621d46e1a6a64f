# Stops the workloads of a drill's cluster that act outside it, and suspends all jobs. Prints kubectl's output.

# An extended regular expression that matches the images of such workloads.
actors=${actors?}
# Further workloads to stop, as NAMESPACE/NAME separated by spaces.
others=${others?}

set -e
. kubectl.sh
# If the snapshot was saved during a restore, this annotation would make the drill resume the workload.
unmark='"metadata":{"annotations":{"helix.infra/paused":null}}'
images='{range .items[*]}{.metadata.namespace} {.metadata.name} {.spec.template.spec.containers[*].image}{"\n"}{end}'
for kind in deployments statefulsets daemonsets; do
  all=$(helix_kubectl get "$kind" -A -o jsonpath="$images")
  printf '%s\n' "$all" | while read -r namespace name used; do
    [ -n "$name" ] || continue
    case " $others " in
    *" $namespace/$name "*) ;;
    *) printf '%s\n' "$used" | grep -qE "$actors" || continue ;;
    esac
    case $kind in
    # A DaemonSet has no replica count, so it gets a node selector that matches no node.
    daemonsets) spec='{"template":{"spec":{"nodeSelector":{"helix.infra/drill":"none"}}}}' ;;
    *) spec='{"replicas":0}' ;;
    esac
    helix_kubectl -n "$namespace" patch "$kind" "$name" --type merge -p "{$unmark,\"spec\":$spec}"
  done
done
for kind in cronjobs jobs; do
  all=$(helix_kubectl get "$kind" -A \
    -o jsonpath='{range .items[*]}{.metadata.namespace} {.metadata.name}{"\n"}{end}')
  printf '%s\n' "$all" | while read -r namespace name; do
    [ -z "$name" ] ||
      helix_kubectl -n "$namespace" patch "$kind" "$name" --type merge -p "{$unmark,\"spec\":{\"suspend\":true}}"
  done
done

# Removes the DaemonSets and finalizers of ServiceLB at a site that disables it.
# k3s deletes the DaemonSets only if its cloud controller runs (pkg/cloudprovider/cloudprovider.go, `Initialize`).

. kubectl.sh # from the caller
helix_kubectl delete daemonsets -A -l svccontroller.k3s.cattle.io/nodeselector --wait=false || exit

# Without ServiceLB, k3s runs no service controller (pkg/daemons/control/server.go), so that controller's finalizer would
# block the deletion of a Service forever. Another cloud provider may still need it.
providers=$(helix_kubectl get nodes -l node-role.kubernetes.io/control-plane \
  -o 'jsonpath={.items[*].spec.providerID}') || exit
for provider in $providers; do
  case $provider in k3s://*) ;; *) exit 0 ;; esac
done
finalizer=service.kubernetes.io/load-balancer-cleanup
services=$(helix_kubectl get services -A \
  -o 'jsonpath={range .items[*]}{.metadata.namespace} {.metadata.name} {.metadata.finalizers}{"\n"}{end}') || exit
printf '%s\n' "$services" | grep -F "\"$finalizer\"" | while read -r namespace name _; do
  helix_kubectl patch service -n "$namespace" "$name" \
    -p "{\"metadata\":{\"\$deleteFromPrimitiveList/finalizers\":[\"$finalizer\"]}}" </dev/null || exit
done

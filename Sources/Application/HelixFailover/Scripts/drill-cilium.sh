# Makes the Cilium of a drill's cluster, if it has one, route through netfilter. Prints kubectl's output.

set -e
. kubectl.sh
# eBPF host routing bypasses netfilter, and BBR and BIG TCP require it (cilium/cilium
# Documentation/operations/performance/tuning.rst). So does netkit, which stays unchanged: the kernel of Debian 12
# lacks it, and a drill must not hide that a failover would fail.
settings='"enable-host-legacy-routing":"true"'
for feature in bbr bbr-hostns-only ipv4-big-tcp ipv6-big-tcp; do
  settings="$settings,\"enable-$feature\":\"false\""
done
namespaces=$(helix_kubectl get configmaps -A --field-selector metadata.name=cilium-config \
  -o jsonpath='{.items[*].metadata.namespace}')
for namespace in $namespaces; do
  helix_kubectl -n "$namespace" patch configmap cilium-config --type merge -p "{\"data\":{$settings}}"
done

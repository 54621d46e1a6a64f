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

# If a hook has changed Cilium's HelmChart, k3s's helm controller would revert these settings with a new Job. It ignores
# a chart with this annotation (k3s-io/helm-controller pkg/controllers/chart/chart.go, `shouldManage`).
[ -n "$namespaces" ] || exit 0
definition=$(helix_kubectl get crd helmcharts.helm.cattle.io --ignore-not-found -o name)
[ -n "$definition" ] || exit 0
charts=$(helix_kubectl get helmcharts.helm.cattle.io -A \
  -o jsonpath='{range .items[*]}{.metadata.namespace} {.metadata.name} {.spec.chart}{"\n"}{end}')
printf '%s\n' "$charts" | while read -r namespace name chart; do
  case "$name $chart" in *cilium*) ;; *) continue ;; esac
  helix_kubectl -n "$namespace" annotate --overwrite helmcharts.helm.cattle.io "$name" \
    helmcharts.helm.cattle.io/unmanaged=true
done

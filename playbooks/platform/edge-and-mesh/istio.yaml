# The service mesh: its CRDs and its control plane. Label a namespace with istio-injection=enabled to add sidecars.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: istio-base, namespace: kube-system }
spec:
  repo: https://istio-release.storage.googleapis.com/charts
  chart: base
  version: 1.27.9
  targetNamespace: istio-system
  createNamespace: true
  failurePolicy: abort
---
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: istiod, namespace: kube-system }
spec:
  repo: https://istio-release.storage.googleapis.com/charts
  chart: istiod
  version: 1.27.9
  targetNamespace: istio-system
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    autoscaleMin: 2 # with one replica, the chart's disruption budget blocks every drain of its node
---
# Kiali and Flagger read the sidecars' request metrics from Prometheus.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: { name: istio-sidecars, namespace: monitoring }
spec:
  namespaceSelector: { any: true }
  selector: { matchLabels: { security.istio.io/tlsMode: istio } }
  podMetricsEndpoints: [{ port: http-envoy-prom, path: /stats/prometheus }]

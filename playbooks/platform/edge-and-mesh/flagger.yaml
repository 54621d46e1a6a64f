# Runs canary releases through Istio, for each Canary object in your manifests.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: flagger, namespace: kube-system }
spec:
  repo: https://flagger.app
  chart: flagger
  version: 1.42.0
  targetNamespace: istio-system
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    meshProvider: istio
    metricsServer: http://kube-prometheus-stack-prometheus.monitoring:9090

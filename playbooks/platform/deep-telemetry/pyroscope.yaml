# Continuous CPU and memory profiling.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: pyroscope, namespace: kube-system }
spec:
  repo: https://grafana.github.io/helm-charts
  chart: pyroscope
  version: 1.12.0
  targetNamespace: monitoring
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    pyroscope:
      persistence: { enabled: true, size: 10Gi }

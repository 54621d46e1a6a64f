# Collects metrics and traces from HTTP and gRPC services without code changes. Requires Linux 5.8 or later.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: beyla, namespace: kube-system }
spec:
  repo: https://grafana.github.io/helm-charts
  chart: beyla
  version: 1.7.2
  targetNamespace: monitoring
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    service: { enabled: true }
    serviceMonitor: { enabled: true }
    config:
      data:
        otel_traces_export: { endpoint: "http://opentelemetry-collector:4317" }

# Receives traces at opentelemetry-collector.monitoring:4317 and forwards them to Tempo.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: opentelemetry-collector, namespace: kube-system }
spec:
  repo: https://open-telemetry.github.io/opentelemetry-helm-charts
  chart: opentelemetry-collector
  version: 0.115.0
  targetNamespace: monitoring
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    mode: deployment
    image: { repository: otel/opentelemetry-collector-k8s }
    config:
      exporters:
        otlp: { endpoint: "tempo:4317", tls: { insecure: true } }
      service:
        pipelines:
          traces: { exporters: [otlp] }
          metrics: null
          logs: null

# Receives browser logs and traces from the Faro SDK at faro.monitoring:12347. Set your site's origin.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: faro, namespace: kube-system }
spec:
  repo: https://grafana.github.io/helm-charts
  chart: alloy
  version: 0.11.0
  targetNamespace: monitoring
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    fullnameOverride: faro
    controller: { type: deployment }
    crds: { create: false }
    rbac: { create: false } # the receiver does not use the Kubernetes API
    alloy:
      enableReporting: false
      extraPorts: [{ name: faro, port: 12347, targetPort: 12347 }]
      configMap:
        content: |
          faro.receiver "browsers" {
            extra_log_labels = { job = "faro" }
            server {
              listen_address       = "0.0.0.0"
              cors_allowed_origins = ["https://www.example.org"]
            }
            // By default, the receiver downloads source maps from any URL that a client reports.
            sourcemaps {
              download = false
            }
            output {
              logs   = [loki.write.loki.receiver]
              traces = [otelcol.exporter.otlphttp.collector.input]
            }
          }
          loki.write "loki" {
            endpoint {
              url = "http://loki:3100/loki/api/v1/push"
            }
          }
          otelcol.exporter.otlphttp "collector" {
            client {
              endpoint = "http://opentelemetry-collector:4318"
            }
          }

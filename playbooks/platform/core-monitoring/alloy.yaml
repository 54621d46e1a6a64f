# Collects pod logs on each node and sends them to Loki.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: alloy, namespace: kube-system }
spec:
  repo: https://grafana.github.io/helm-charts
  chart: alloy
  version: 0.11.0
  targetNamespace: monitoring
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    alloy:
      enableReporting: false
      configMap:
        content: |
          discovery.kubernetes "node" {
            role = "pod"
            selectors {
              role  = "pod"
              field = "spec.nodeName=" + sys.env("HOSTNAME")
            }
          }
          discovery.relabel "logs" {
            targets = discovery.kubernetes.node.targets
            rule {
              source_labels = ["__meta_kubernetes_namespace"]
              target_label  = "namespace"
            }
            rule {
              source_labels = ["__meta_kubernetes_pod_name"]
              target_label  = "pod"
            }
            rule {
              source_labels = ["__meta_kubernetes_pod_container_name"]
              target_label  = "container"
            }
          }
          loki.source.kubernetes "logs" {
            targets    = discovery.relabel.logs.output
            forward_to = [loki.write.loki.receiver]
          }
          loki.write "loki" {
            endpoint {
              url = "http://loki:3100/loki/api/v1/push"
            }
          }

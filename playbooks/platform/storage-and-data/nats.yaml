# Three NATS servers with JetStream at nats.data:4222. Every pod can connect until you configure authorization.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: nats, namespace: kube-system }
spec:
  repo: https://nats-io.github.io/k8s/helm/charts/
  chart: nats
  version: 2.14.2
  targetNamespace: data
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    config:
      cluster: { enabled: true }
      jetstream: { enabled: true }

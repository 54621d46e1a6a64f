# Restarts workloads annotated with reloader.stakater.com/auto: "true" when their ConfigMaps or Secrets change.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: reloader, namespace: kube-system }
spec:
  repo: https://stakater.github.io/stakater-charts
  chart: reloader
  version: 2.2.16
  targetNamespace: reloader
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    reloader: { reloadStrategy: annotations }

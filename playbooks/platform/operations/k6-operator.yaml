# Runs a load test for each TestRun object. A TestRun reports `finished` even if its thresholds failed.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: k6-operator, namespace: kube-system }
spec:
  repo: https://grafana.github.io/helm-charts
  chart: k6-operator
  version: 4.6.0
  targetNamespace: k6-operator
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    namespace: { create: false } # createNamespace already creates it

# Scans images and workloads. Read the results with `kubectl get vulnerabilityreports -A`.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: trivy-operator, namespace: kube-system }
spec:
  repo: https://aquasecurity.github.io/helm-charts/
  chart: trivy-operator
  version: 0.34.0
  targetNamespace: trivy-system
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    operator: { scanJobsConcurrentLimit: 2 }

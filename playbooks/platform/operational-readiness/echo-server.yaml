# Echoes HTTP requests, for testing DNS, networking and certificates.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: echo-server, namespace: kube-system }
spec:
  repo: https://ealenn.github.io/charts
  chart: echo-server
  version: 0.5.0
  targetNamespace: echo
  createNamespace: true
  failurePolicy: abort

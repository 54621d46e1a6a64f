# Answers every request with what it got: whether DNS, network and certificates work.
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

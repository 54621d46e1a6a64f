# Logs suspicious system calls. Requires Linux 5.8 or later. The chart's defaults include k3s's containerd socket.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: falco, namespace: kube-system }
spec:
  repo: https://falcosecurity.github.io/charts
  chart: falco
  version: 9.1.0
  targetNamespace: falco
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    driver: { kind: modern_ebpf }

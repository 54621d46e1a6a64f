# The CNI plugin. Requires `flannel-backend: none` and `disable-network-policy: true` in k3s.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: cilium, namespace: kube-system }
spec:
  repo: https://helm.cilium.io/
  chart: cilium
  version: 1.15.19
  bootstrap: true # installs before the pod network exists
  failurePolicy: abort # the default uninstalls the chart when an upgrade fails
  valuesContent: |
    ipam: { mode: kubernetes } # the addresses that k3s gives each node
    operator: { replicas: 1 }

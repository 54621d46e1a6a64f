# Adds the StorageClass openebs-hostpath. Its volumes are directories on one node, and are not replicated.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: openebs, namespace: kube-system }
spec:
  repo: https://openebs.github.io/dynamic-localpv-provisioner
  chart: localpv-provisioner
  version: 4.0.0
  targetNamespace: openebs
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    analytics: { enabled: false }

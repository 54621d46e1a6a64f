# A Redis-compatible store at valkey.data:6379. Every pod can connect until you configure `auth`.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: valkey, namespace: kube-system }
spec:
  repo: https://valkey.io/valkey-helm/
  chart: valkey
  version: 0.11.0
  targetNamespace: data
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    dataStorage: { enabled: true, requestedSize: 5Gi, keepPvc: true }
    deploymentStrategy: Recreate # a rolling update would run two servers on one volume

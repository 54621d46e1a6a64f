# Three CockroachDB nodes at cockroachdb-public.data:26257, with self-signed certificates.
# Check Cockroach Labs' license terms before you use it.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: cockroachdb, namespace: kube-system }
spec:
  repo: https://charts.cockroachdb.com/
  chart: cockroachdb
  version: 15.0.6
  targetNamespace: data
  createNamespace: true
  failurePolicy: abort
  timeout: 15m # Helm waits for the Job that initializes the cluster
  valuesContent: |
    storage:
      persistentVolume: { size: 20Gi }
    statefulset:
      # Without a limit, the cache and SQL memory each take up to 25% of the node's memory.
      resources: { limits: { memory: 2Gi } }

# Runs a MySQL cluster for each InnoDBCluster object in your manifests.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: mysql-operator, namespace: kube-system }
spec:
  repo: https://mysql.github.io/mysql-operator/
  chart: mysql-operator
  version: 2.1.5
  targetNamespace: mysql-operator
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    envs: { k8sClusterDomain: cluster.local }

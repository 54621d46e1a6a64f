# Injects faults, but only in namespaces annotated with chaos-mesh.org/inject: enabled.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: chaos-mesh, namespace: kube-system }
spec:
  repo: https://charts.chaos-mesh.org
  chart: chaos-mesh
  version: 2.8.3
  targetNamespace: chaos-mesh
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    controllerManager: { enableFilterNamespace: true }
    chaosDaemon: { runtime: containerd, socketPath: /run/k3s/containerd/containerd.sock }
    dashboard:
      service: { type: ClusterIP } # the default opens a port on every node

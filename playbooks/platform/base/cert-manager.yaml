# Issues TLS certificates. Add your Issuer as another file in this directory.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: cert-manager, namespace: kube-system }
spec:
  repo: https://charts.jetstack.io
  chart: cert-manager
  version: v1.18.2
  targetNamespace: cert-manager
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    crds: { enabled: true }

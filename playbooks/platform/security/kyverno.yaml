# Enforces the policies in your manifests; the chart installs none.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: kyverno, namespace: kube-system }
spec:
  repo: https://kyverno.github.io/kyverno/
  chart: kyverno
  version: 3.4.6
  targetNamespace: kyverno
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    # The webhook fails closed, so it needs replicas, and must not block k3s's own pods or an upgrade.
    admissionController: { replicas: 3 }
    config:
      webhooks:
        namespaceSelector:
          matchExpressions:
            - { key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, system-upgrade] }

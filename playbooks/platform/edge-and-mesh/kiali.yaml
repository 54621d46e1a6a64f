# Istio's console at kiali.istio-system:20001. Log in with a service account token.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: kiali, namespace: kube-system }
spec:
  repo: https://kiali.org/helm-charts
  chart: kiali-server
  version: 2.12.0
  targetNamespace: istio-system
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    auth: { strategy: token }
    external_services:
      prometheus: { url: "http://kube-prometheus-stack-prometheus.monitoring:9090" }

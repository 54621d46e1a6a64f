# The Gateway API CRDs and their controller. From k3s v1.37, add gateway-api-crd to `disable` in cluster.yaml.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: envoy-gateway, namespace: kube-system }
spec:
  chart: oci://docker.io/envoyproxy/gateway-helm
  version: v1.3.3
  targetNamespace: envoy-gateway-system
  createNamespace: true
  failurePolicy: abort

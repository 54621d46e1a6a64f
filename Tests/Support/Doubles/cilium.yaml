# The site-specific parts of a Cilium installation with native routing, and the CRDs of the objects that manage its chart.
apiVersion: v1
kind: ConfigMap
metadata: { name: cilium-config, namespace: kube-system }
data:
  routing-mode: native
  auto-direct-node-routes: "true"
  bpf-lb-mode: dsr
  bpf-lb-mode-annotation: "true"
  enable-ipv4-big-tcp: "true"
  enable-ipv6-big-tcp: "true"
  devices: eno1 bond+
  ipam: kubernetes
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: cilium, namespace: kube-system, labels: { k8s-app: cilium } }
spec:
  selector: { matchLabels: { k8s-app: cilium } }
  template:
    metadata: { labels: { k8s-app: cilium } }
    spec:
      initContainers:
        - name: config
          image: quay.io/cilium/cilium
          env: &api
            - { name: KUBERNETES_SERVICE_HOST, value: 192.0.2.10 }
            - { name: KUBERNETES_SERVICE_PORT, value: "6443" }
      containers: [{ name: cilium-agent, image: quay.io/cilium/cilium, env: *api }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: cilium-operator, namespace: kube-system }
spec:
  selector: { matchLabels: { name: cilium-operator } }
  template:
    metadata: { labels: { name: cilium-operator } }
    spec:
      containers:
        - name: cilium-operator
          image: quay.io/cilium/operator-generic
          env:
            - { name: KUBERNETES_SERVICE_HOST, value: 192.0.2.10 }
            - { name: KUBERNETES_SERVICE_PORT, value: "6443" }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: helmreleases.helm.toolkit.fluxcd.io }
spec:
  group: helm.toolkit.fluxcd.io
  scope: Namespaced
  names: { plural: helmreleases, kind: HelmRelease }
  versions:
    - name: v2
      served: true
      storage: true
      schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: helmcharts.helm.cattle.io }
spec:
  group: helm.cattle.io
  scope: Namespaced
  names: { plural: helmcharts, kind: HelmChart }
  versions:
    - name: v1
      served: true
      storage: true
      schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }

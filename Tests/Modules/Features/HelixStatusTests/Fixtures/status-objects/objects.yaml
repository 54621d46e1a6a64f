# Objects with the status that their controllers give them. RealStatusTests creates the CRDs, and fills in
# the namespace and the name of the UpgradePlan.

# An OCI repository has no status (fluxcd/source-controller, helmrepository_controller.go, `migrationToStatic`),
# and `suspend` does not apply to it (docs/spec/v1/helmrepositories.md).
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata: { name: registry }
spec: { type: oci, suspend: true }
status: { observedGeneration: -1 }
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmChart
metadata: { name: shop }
spec: { chart: shop, sourceRef: { kind: HelmRepository, name: registry } }
status:
  observedGeneration: 1
  conditions: [{ type: Ready, status: "True", observedGeneration: 1 }]
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: shop }
spec: { chart: { spec: { sourceRef: { kind: HelmRepository, name: registry } } } }
status:
  observedGeneration: 1
  helmChart: NAMESPACE/shop
  conditions:
    - { type: Stalled, status: "True" }
    - { type: Ready, status: "False", reason: InstallFailed, observedGeneration: 1, message: "invalid:\tvalues\nmore" }
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmChart
metadata: { name: blog }
spec: { chart: blog, sourceRef: { kind: HelmRepository, name: registry } }
status:
  observedGeneration: -1
  conditions: [{ type: Ready, status: "False", reason: ChartPullError, observedGeneration: 1, message: denied }]
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: { name: blog }
spec:
  dependsOn: [{ name: database }]
  chart: { spec: { sourceRef: { kind: HelmRepository, name: registry } } }
status:
  observedGeneration: -1
  helmChart: NAMESPACE/blog
  conditions: [{ type: Ready, status: "False", reason: SourceNotReady, observedGeneration: 1 }]
---
# The case of the value is ignored (controlplaneio-fluxcd/flux-operator, api/v1/fluxinstance_types.go).
apiVersion: fluxcd.controlplane.io/v1
kind: FluxInstance
metadata: { name: flux, annotations: { fluxcd.controlplane.io/reconcile: Disabled } }
status:
  conditions: [{ type: Ready, status: "True", observedGeneration: 1, message: done }]
---
# It has the kind and the name of one of Flux's charts.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: shop }
spec: { chart: shop }
---
# The annotation counts with any value (k3s-io/helm-controller, pkg/controllers/chart/chart.go).
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: cilium, annotations: { helmcharts.helm.cattle.io/unmanaged: "" } }
spec: { chart: cilium }
---
apiVersion: batch/v1
kind: Job
metadata: { name: helm-install-shop }
spec:
  suspend: true
  template:
    spec: { restartPolicy: OnFailure, containers: [{ name: helm, image: helm }] }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: installer }
---
apiVersion: v1
kind: Pod
metadata: { name: installer, labels: { job-name: helm-install-shop } }
spec: { serviceAccountName: installer, restartPolicy: OnFailure, containers: [{ name: helm, image: helm }] }
---
apiVersion: upgrade.cattle.io/v1
kind: Plan
metadata: { name: PLAN }
spec: { version: v1.29.4+k3s1 }
status: { latestHash: abc, applying: [status-agent] }
---
apiVersion: v1
kind: Node
metadata:
  name: status-server
  annotations: { flannel.alpha.coreos.com/public-ip: 192.0.2.10 }
  labels: { node-role.kubernetes.io/control-plane: "true" }
status:
  nodeInfo: { kubeletVersion: v1.29.4+k3s1 }
  conditions:
    - { type: Ready, status: "True" }
    - { type: EtcdIsVoter, status: "True" }
---
apiVersion: v1
kind: Node
metadata:
  name: status-agent
  labels: { zone: a, plan.upgrade.cattle.io/PLAN: abc }
  annotations: { helix.infra/marks: label/zone }
spec: { unschedulable: true }
status:
  conditions: [{ type: Ready, status: "False", reason: KubeletNotReady, message: "no network\nmore" }]

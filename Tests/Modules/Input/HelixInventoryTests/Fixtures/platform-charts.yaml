# What the charts of playbooks/platform take, of what the files there set: read in each chart's values.yaml at this release.
# A mapping takes any key.
HelmChart:  # helmcharts.helm.cattle.io of k3s-io/helm-controller v0.17
  values:
    bootstrap: a boolean
    chart: a string
    createNamespace: a boolean
    failurePolicy: a string
    repo: a string
    targetNamespace: a string
    timeout: a string
    valuesContent: a string
    version: a string
cert-manager:  # cert-manager/cert-manager v1.18.2 deploy/charts/cert-manager
  release: v1.18.2
  values:
    crds.enabled: a boolean
alloy:  # grafana/alloy helm-chart/0.11.0 operations/helm/charts/alloy
  release: 0.11.0
  values:
    alloy.configMap.content: a string
    alloy.enableReporting: a boolean
    alloy.extraPorts: a list
    controller.type: a string
    crds.create: a boolean
    fullnameOverride: a string
    rbac.create: a boolean
kube-prometheus-stack:  # prometheus-community/helm-charts kube-prometheus-stack-68.4.4
  release: 68.4.4
  values:
    grafana.additionalDataSources: a list
    grafana.adminPassword: a string
    kubeControllerManager.enabled: a boolean
    kubeEtcd.enabled: a boolean
    kubeProxy.enabled: a boolean
    kubeScheduler.enabled: a boolean
    prometheus.prometheusSpec.podMonitorSelectorNilUsesHelmValues: a boolean
    prometheus.prometheusSpec.retention: a string
    prometheus.prometheusSpec.ruleSelectorNilUsesHelmValues: a boolean
    prometheus.prometheusSpec.serviceMonitorSelectorNilUsesHelmValues: a boolean
    prometheus.prometheusSpec.storageSpec: a mapping
loki:  # grafana/loki helm-loki-6.30.1 production/helm/loki
  release: 6.30.1
  values:
    backend.replicas: an integer
    chunksCache.enabled: a boolean
    deploymentMode: a string
    gateway.enabled: a boolean
    loki.auth_enabled: a boolean
    loki.commonConfig.replication_factor: an integer
    loki.compactor: a mapping
    loki.limits_config: a mapping
    loki.schemaConfig: a mapping
    loki.storage.type: a string
    lokiCanary.enabled: a boolean
    read.replicas: an integer
    resultsCache.enabled: a boolean
    singleBinary.persistence.enableStatefulSetAutoDeletePVC: a boolean
    singleBinary.persistence.size: a string
    singleBinary.replicas: an integer
    test.enabled: a boolean
    write.replicas: an integer
beyla:  # grafana/beyla 86667f4a79f0 charts/beyla
  release: 1.7.2
  values:
    config.data: a mapping
    service.enabled: a boolean
    serviceMonitor.enabled: a boolean
opentelemetry-collector:  # open-telemetry/opentelemetry-helm-charts opentelemetry-collector-0.115.0
  release: 0.115.0
  values:
    config.exporters: a mapping
    config.service: a mapping
    image.repository: a string
    mode: a string
pyroscope:  # grafana/pyroscope pyroscope-1.12.0
  release: 1.12.0
  values:
    pyroscope.persistence.enabled: a boolean
    pyroscope.persistence.size: a string
tempo:  # grafana-community/helm-charts tempo-1.18.1
  release: 1.18.1
  values:
    persistence.enabled: a boolean
    persistence.size: a string
    tempo.reportingEnabled: a boolean
    tempo.retention: a string
cilium:  # cilium/charts cilium-1.17.18.tgz
  release: 1.17.18
  values:
    ipam.mode: a string
    operator.replicas: an integer
echo-server:  # Ealenn/charts, index.yaml of gh-pages at 63ec330
  release: 0.5.0
velero:  # vmware-tanzu/helm-charts velero-12.1.0 charts/velero
  release: 12.1.0
  values:
    configuration.backupStorageLocation: a list
    configuration.defaultBackupStorageLocation: a string
    configuration.defaultVolumesToFsBackup: a boolean
    credentials.existingSecret: a string
    deployNodeAgent: a boolean
    initContainers: a list
    nodeAgent.tolerations: a list
    snapshotsEnabled: a boolean
cloudflare-tunnel:  # cloudflare/helm-charts fe69aef0c6e3 charts/cloudflare-tunnel
  release: 0.3.2
  values:
    cloudflare.ingress: a list
    cloudflare.secretName: a string
    cloudflare.tunnelName: a string
    image.tag: a string
external-dns:  # kubernetes-sigs/external-dns b740777701f0 charts/external-dns
  release: 1.19.0
  values:
    domainFilters: a list
    env: a list
    extraArgs: a list
    provider.name: a string
    sources: a list
    txtOwnerId: a string
"oci://docker.io/envoyproxy/gateway-helm":  # envoyproxy/gateway 34c134d24462 charts/gateway-helm
  release: v1.3.3
flagger:  # fluxcd/flagger 3a27fd147f83 charts/flagger
  release: 1.42.0
  values:
    meshProvider: a string
    metricsServer: a string
base:  # istio/istio b9159ca3e5d5 manifests/charts/base
  release: 1.27.9
istiod:  # istio/istio b9159ca3e5d5 manifests/charts/istio-control/istio-discovery
  release: 1.27.9
  values:
    autoscaleMin: an integer
kiali-server:  # kiali/helm-charts c7b6cf9 docs/kiali-server-2.12.0.tgz; the chart passes external_services to Kiali
  release: 2.12.0
  values:
    auth.strategy: a string
    external_services.prometheus: a mapping
flagsmith:  # Flagsmith/flagsmith-charts e8b4d783527c charts/flagsmith
  release: 0.81.0
  values:
    api.secretKeyFromExistingSecret.enabled: a boolean
    api.secretKeyFromExistingSecret.key: a string
    api.secretKeyFromExistingSecret.name: a string
    databaseExternal.enabled: a boolean
    databaseExternal.urlFromExistingSecret.enabled: a boolean
    databaseExternal.urlFromExistingSecret.key: a string
    databaseExternal.urlFromExistingSecret.name: a string
    devPostgresql.enabled: a boolean
chaos-mesh:  # chaos-mesh/chaos-mesh 27d7949f446d helm/chaos-mesh
  release: 2.8.3
  values:
    chaosDaemon.runtime: a string
    chaosDaemon.socketPath: a string
    controllerManager.enableFilterNamespace: a boolean
    dashboard.service.type: a string
k6-operator:  # grafana/k6-operator cf0ae21f4e26 charts/k6-operator
  release: 4.6.0
  values:
    namespace.create: a boolean
falco:  # falcosecurity/charts 53586de4fb9d charts/falco
  release: 9.1.0
  values:
    driver.kind: a string
kyverno:  # kyverno/kyverno b11038539fd0 charts/kyverno
  release: 3.4.6
  values:
    admissionController.replicas: an integer
    config.webhooks.namespaceSelector.matchExpressions: a list
reloader:  # stakater/Reloader 655a2b3814ba deployments/kubernetes/chart/reloader
  release: 2.2.16
  values:
    reloader.reloadStrategy: a string
trivy-operator:  # aquasecurity/trivy-operator 1006872c1463 deploy/helm
  release: 0.34.0
  values:
    operator.scanJobsConcurrentLimit: an integer
cockroachdb:  # cockroachdb/helm-charts 43e2ac5e379f cockroachdb
  release: 15.0.6
  values:
    statefulset.resources: a mapping
    storage.persistentVolume.size: a string
mysql-operator:  # mysql/mysql-operator 7e73c9af7b06 helm/mysql-operator
  release: 2.1.5
  values:
    envs.k8sClusterDomain: a string
mimir-distributed:  # the package with the digest 440254a1696a in grafana/helm-charts gh-pages index.yaml
  release: 4.3.0
  values:
    alertmanager.enabled: a boolean
    global.extraEnvFrom: a list
    ingester.zoneAwareReplication.enabled: a boolean
    mimir.structuredConfig: a mapping
    minio.enabled: a boolean
    rollout_operator.enabled: a boolean
    ruler.enabled: a boolean
    store_gateway.zoneAwareReplication.enabled: a boolean
nats:  # nats-io/k8s 957650fba03e helm/charts/nats
  release: 2.14.2
  values:
    config.cluster.enabled: a boolean
    config.jetstream.enabled: a boolean
localpv-provisioner:  # openebs/dynamic-localpv-provisioner 2f165df9e37c deploy/helm/charts
  release: 4.0.0
  values:
    analytics.enabled: a boolean
valkey:  # valkey-io/valkey-helm dbcf6a6093ca valkey
  release: 0.11.0
  values:
    dataStorage.enabled: a boolean
    dataStorage.keepPvc: a boolean
    dataStorage.requestedSize: a string
    deploymentStrategy: a string

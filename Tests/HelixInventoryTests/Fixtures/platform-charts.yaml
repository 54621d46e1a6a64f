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
cilium:  # cilium/charts cilium-1.15.19.tgz
  release: 1.15.19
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

# What the charts of playbooks/platform take, of what the files there set: read in each chart's values.yaml at this release.
# A mapping takes any key.
HelmChart:  # helmcharts.helm.cattle.io of k3s-io/helm-controller v0.17
  values:
    bootstrap: true or false
    chart: text
    createNamespace: true or false
    failurePolicy: text
    repo: text
    targetNamespace: text
    valuesContent: text
    version: text
cert-manager:  # cert-manager/cert-manager v1.18.2 deploy/charts/cert-manager
  release: v1.18.2
  values:
    crds.enabled: true or false
alloy:  # grafana/alloy helm-chart/0.11.0 operations/helm/charts/alloy
  release: 0.11.0
  values:
    alloy.configMap.content: text
    alloy.enableReporting: true or false
kube-prometheus-stack:  # prometheus-community/helm-charts kube-prometheus-stack-68.4.4
  release: 68.4.4
  values:
    grafana.additionalDataSources: a list
    grafana.adminPassword: text
    kubeControllerManager.enabled: true or false
    kubeEtcd.enabled: true or false
    kubeProxy.enabled: true or false
    kubeScheduler.enabled: true or false
    prometheus.prometheusSpec.podMonitorSelectorNilUsesHelmValues: true or false
    prometheus.prometheusSpec.retention: text
    prometheus.prometheusSpec.ruleSelectorNilUsesHelmValues: true or false
    prometheus.prometheusSpec.serviceMonitorSelectorNilUsesHelmValues: true or false
    prometheus.prometheusSpec.storageSpec: a mapping
loki:  # grafana/loki helm-loki-6.30.1 production/helm/loki
  release: 6.30.1
  values:
    backend.replicas: a whole number
    chunksCache.enabled: true or false
    deploymentMode: text
    gateway.enabled: true or false
    loki.auth_enabled: true or false
    loki.commonConfig.replication_factor: a whole number
    loki.compactor: a mapping
    loki.limits_config: a mapping
    loki.schemaConfig: a mapping
    loki.storage.type: text
    lokiCanary.enabled: true or false
    read.replicas: a whole number
    resultsCache.enabled: true or false
    singleBinary.persistence.enableStatefulSetAutoDeletePVC: true or false
    singleBinary.persistence.size: text
    singleBinary.replicas: a whole number
    test.enabled: true or false
    write.replicas: a whole number
beyla:  # grafana/beyla 86667f4a79f0 charts/beyla
  release: 1.7.2
  values:
    config.data: a mapping
    service.enabled: true or false
    serviceMonitor.enabled: true or false
opentelemetry-collector:  # open-telemetry/opentelemetry-helm-charts opentelemetry-collector-0.115.0
  release: 0.115.0
  values:
    config.exporters: a mapping
    config.service: a mapping
    image.repository: text
    mode: text
pyroscope:  # grafana/pyroscope pyroscope-1.12.0
  release: 1.12.0
  values:
    pyroscope.persistence.enabled: true or false
    pyroscope.persistence.size: text
tempo:  # grafana-community/helm-charts tempo-1.18.1
  release: 1.18.1
  values:
    persistence.enabled: true or false
    persistence.size: text
    tempo.reportingEnabled: true or false
    tempo.retention: text
cilium:  # cilium/charts cilium-1.15.19.tgz
  release: 1.15.19
  values:
    ipam.mode: text
    operator.replicas: a whole number
echo-server:  # Ealenn/charts, index.yaml of gh-pages at 63ec330
  release: 0.5.0

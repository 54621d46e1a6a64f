# Metrics, alerts and dashboards: Prometheus, Alertmanager and Grafana.
# The chart generates Grafana's password in the Secret monitoring/kube-prometheus-stack-grafana.
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: { name: kube-prometheus-stack, namespace: kube-system }
spec:
  repo: https://prometheus-community.github.io/helm-charts
  chart: kube-prometheus-stack
  version: 68.4.4
  targetNamespace: monitoring
  createNamespace: true
  failurePolicy: abort
  valuesContent: |
    # k3s runs these in its own process, not as pods.
    kubeControllerManager: { enabled: false }
    kubeScheduler: { enabled: false }
    kubeProxy: { enabled: false }
    kubeEtcd: { enabled: false }
    prometheus:
      prometheusSpec:
        retention: 15d
        storageSpec:
          volumeClaimTemplate:
            spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 20Gi } } }
        # Watches what other charts bring, too.
        serviceMonitorSelectorNilUsesHelmValues: false
        podMonitorSelectorNilUsesHelmValues: false
        ruleSelectorNilUsesHelmValues: false
    grafana:
      adminPassword: ""
      additionalDataSources:
        - { name: Loki, type: loki, uid: loki, url: "http://loki:3100" }
        - { name: Tempo, type: tempo, uid: tempo, url: "http://tempo:3100" }
        - { name: Pyroscope, type: grafana-pyroscope-datasource, uid: pyroscope, url: "http://pyroscope:4040" }

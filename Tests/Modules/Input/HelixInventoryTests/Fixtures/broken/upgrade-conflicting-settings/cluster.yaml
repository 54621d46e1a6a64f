cluster: home
k3s:
  version: v1.29.15+k3s1
  servers: master
  agents: worker
  endpoint: 10.0.0.10
  token: { secret: k3s-token }
  server-config:
    tls-san: [10.0.0.10]
upgrade:
  channel: update.k3s.io/v1-release/channels/v1.29
  through: [v1.28.15+k3s1]
  plans:
    servers:
      concurrency: 2
      deadline: 60s
      window: { days: [], start: "25:00", end: "4", time-zone: Zurich }
      prepare: rancher/k3s-upgrade
    agents:
      drain: { timeout: 10m, pod-selector: "app in (a,b)" }
      deadline: 10m
      window: { start: "02:00", end: "2:00" }
      tolerations:
        - dedicated
        - { key: dedicated, operater: Exists }
        - { key: dedicated, operator: Exist }
        - { key: dedicated, operator: Exists, value: etcd }
        - { key: dedicated, effect: NoSchedul }
        - { effect: NoSchedule }

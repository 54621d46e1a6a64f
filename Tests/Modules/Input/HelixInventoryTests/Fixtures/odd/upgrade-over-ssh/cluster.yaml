cluster: home
k3s:
  version: v1.31.14+k3s1
  servers: master
  agents: worker
  endpoint: 10.0.0.10
  token: { secret: k3s-token }
  server-config:
    tls-san: [10.0.0.10]
upgrade:
  strategy: ssh
  plans:
    agents: { exclusive: true, window: { start: "02:00", end: "05:00", time-zone: UTC } }

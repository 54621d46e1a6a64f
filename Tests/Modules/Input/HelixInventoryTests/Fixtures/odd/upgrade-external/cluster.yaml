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
  strategy: external
  through: [v1.30.14+k3s1]
  plans:
    agents: { cordon: true, concurrency: 2, drain: true }

cluster: home
k3s:
  version: v1.29.1-k3s2
  servers: master
  agents: worker
  endpoint: 10.0.0.10
  token: { secret: k3s-token }
  server-config:
    tls-san: [10.0.0.10]

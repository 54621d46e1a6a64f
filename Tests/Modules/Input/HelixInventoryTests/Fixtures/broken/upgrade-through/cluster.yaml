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
  through: [v1.28.15, v1.27.16+k3s1, v1.29.15+k3s1, v1.28.15+k3s1, v1.31.14+k3s1, v1.32.1+k3s1]

cluster: home
k3s:
  version: v1.29.1+k3s2
  servers: master
  agents: worker
  endpoint: 10.0.0.10
  token: { secret: k3s-token }
  server-config:
    tls-san: [10.0.0.10]
    service-cidr: 10.96.0.0/16
    cluster-dns: 10.43.0.10

cluster: home
k3s:
  version: v1.29.1+k3s2
  servers: master
  agents: worker
  endpoint: 10.0.0.10
  token: { secret: k3s-token }
  server-config:
    tls-san: [10.0.0.10]
    cluster-cidr: 10.42.0.0/16,2001:db8:42::/56
    service-cidr: 2001:db8:43::/112,10.43.0.0/16

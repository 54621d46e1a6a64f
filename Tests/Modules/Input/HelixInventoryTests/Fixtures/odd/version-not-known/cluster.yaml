cluster: home
k3s:
  version: v1.38.0+k3s1
  servers: master
  agents: worker
  endpoint: 10.0.0.10
  token: { secret: k3s-token }
  server-config:
    tls-san: [10.0.0.10]
    disable: [gateway-api-crd]

cluster: home
k3s:
  version: v1.29.1+k3s2
  servers: master
  endpoint: { address: 10.0.0.11 }
  token: { secret: k3s-token }

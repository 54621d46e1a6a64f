k3s:
  servers: master
  agents: worker
  endpoint: 10.0.0.10
  server-config:
    tls-san: [10.0.0.10]

cluster: home
k3s:
  version: v1.29.6+k3s1
  servers: master
  agents: worker
  endpoint: 10.0.0.10
  token: { secret: k3s-token }
  config:
    enable-pprof: true
    node-internal-dns: [rack-a.example.org]
  server-config:
    tls-san: [10.0.0.10]
    supervisor-metrics: true
    etcd-s3-config-secret: k3s-etcd-snapshot-s3-config

cluster: home
k3s:
  version: v1.36.6+k3s1
  servers: master
  agents: worker
  endpoint: 10.0.0.10
  token: { secret: k3s-token }
  server-config:
    etcd-arg: [enable-v2=true]

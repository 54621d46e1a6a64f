cluster: home
k3s:
  version: v1.29.1+k3s2
  servers: master
  agents: worker
  endpoint: 10.0.0.10
  token: { secret: k3s-token }
  server-config:
    tls-san: [10.0.0.10]
    disable: [traefik, local-storage]
    flannel-backend: wireguard
    secrets-encryption: "yes"
    etcd-snapshot-retention: many
    disable-network-policy:
    kube-apiserver-arg: { audit-log-maxage: 7 }
    kubelet-arg:
      - image-gc-high-threshold: 55

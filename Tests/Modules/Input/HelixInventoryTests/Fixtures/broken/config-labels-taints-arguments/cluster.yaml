cluster: home
k3s:
  version: v1.29.1+k3s2
  servers: master
  agents: worker
  endpoint: 10.0.0.10
  token: { secret: k3s-token }
  server-config:
    tls-san: [10.0.0.10]
    node-taint: ["control-plane:NoScheduling", "dedicated=db"]
  agent-config:
    node-label: [node-role.kubernetes.io/master=true, "disk: ssd", zone=a]
    kubelet-arg: [-max-pods=200, image-gc-high-threshold=-9223372036854775808]

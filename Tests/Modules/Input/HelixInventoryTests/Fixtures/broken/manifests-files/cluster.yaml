cluster: helix
k3s:
  version: v1.29.1+k3s2
  servers: master
  token: { secret: k3s-token }
manifests:
  files: [inventory/none.yaml, inventory/empty, inventory/manifests]
  prune: sometimes
  pruning: true

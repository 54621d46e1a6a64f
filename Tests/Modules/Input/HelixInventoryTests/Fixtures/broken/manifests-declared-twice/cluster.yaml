cluster: helix
k3s:
  version: v1.29.1+k3s2
  servers: master
  token: { secret: k3s-token }
manifests: { files: [inventory/manifests, inventory/more.yaml] }

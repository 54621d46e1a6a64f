token: { secret: linode-token }
region: eu-central
pools:
  burst:
    type: g6-nanode-1
    maximum: 5
    labels: { "helix pool": burst }
    taints: [burst]
    maxsize: 3

# Autoscaling Linode node pools.
token: { secret: linode-token }
region: eu-central
image: linode/debian12

pools:
  burst:
    type: g6-nanode-1
    maximum: 5
    labels: { helix.example.org/pool: burst }
    taints: ["helix.example.org/burst=true:NoSchedule"]

# The bucket for etcd snapshots, and a failover target for when the primary site is unavailable.
# This file takes effect when "task setup:clouds" has moved it next to cluster.yaml.
account: "123456789012"
region: eu-central-1
authorized-keys: ["ssh-ed25519 AAAA…"]   # your public SSH keys
allow: [203.0.113.0/24]                  # the networks that you connect from
buckets: [helix-example-etcd]            # bucket names are unique across all AWS accounts

targets:
  pilot-light:                    # k3s on EC2, restored from an etcd snapshot; no instances run while it is idle
    platform: ec2
    instance-type: t3.large       # three need six vCPUs; a new account's quota is five
    servers: 1
    agents: 2
    snapshot-bucket: helix-example-etcd

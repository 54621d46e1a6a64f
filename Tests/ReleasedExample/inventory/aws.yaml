# AWS failover targets, for when the primary site is unavailable.
# A failover also needs etcd snapshots in S3; see docs/guides/failover.md.
version: 2
account: "123456789012"
region: eu-central-1
authorized-keys: ["ssh-ed25519 AAAA…"]   # your public SSH keys
allow: [203.0.113.0/24]                  # the networks that you connect from

targets:
  pilot-light:                    # k3s on EC2, restored from an etcd snapshot
    platform: ec2
    instance-type: t3.large
    servers: 1
    agents: 2
    snapshot-bucket: helix-example-etcd
    restore: { velero: { schedule: daily } }
  warm-standby:                   # EKS; for a failover, add restore and manifests (docs/guides/eks.md)
    platform: eks
    version: "1.35"
    instance-type: t3.large
    agents: 2
    velero-bucket: helix-example-velero

# AWS failover targets, for when the primary site is unavailable.
account: "123456789012"
region: eu-central-1

targets:
  pilot-light:                    # k3s on EC2, restored from an etcd snapshot
    platform: ec2
    instance-type: t3.large
    servers: 1
    agents: 2
    snapshot-bucket: helix-example-etcd
  warm-standby:                   # EKS, restored with Velero
    platform: eks
    version: "1.33"
    instance-type: t3.large
    agents: 2
    velero-bucket: helix-example-velero

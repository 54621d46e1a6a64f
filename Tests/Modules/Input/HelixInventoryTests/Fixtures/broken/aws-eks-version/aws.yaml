account: "123456789012"
targets:
  pilot:
    platform: ec2
    region: eu-central-1
    snapshot-bucket: helix-etcd
  warm: { platform: eks, region: eu-central-1, version: "1.29" }
  hot: { platform: eks, region: eu-central-1 }
  lost: { platform: aks, region: Frankfurt }
  nowhere: { platform: ecs }

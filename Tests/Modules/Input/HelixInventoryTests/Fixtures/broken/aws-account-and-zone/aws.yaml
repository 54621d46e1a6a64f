account: 1234-5678-9012
targets:
  pilot:
    platform: ec2
    region: eu-central-1a
    snapshot-bucket: s3://helix-etcd/snapshots
    dns: { zone: Z0123456789ABCDEFGHIJ, name: app.example.org }

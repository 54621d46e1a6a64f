version: 2
region: eu-central-1
targets:
  pilot:
    platform: ec2
    snapshot-bucket: etcd
    drill-egress: [198.51.100.7/2, 198.51.100.7/32, 192.0.2.128/25, 0.0.0.0/0, "::/0"]

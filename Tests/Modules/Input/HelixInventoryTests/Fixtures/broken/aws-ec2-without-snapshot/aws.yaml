account: "123456789012"
targets:
  pilot:
    platform: ec2
    region: eu-central-1
    version: v1.29.1+k3s2

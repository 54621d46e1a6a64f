region: eu-central-1
targets:
  half: { platform: ec2, snapshot-bucket: etcd, restore: { command: restore } }
  both: { platform: ec2, snapshot-bucket: etcd, restore: { velero: { schedule: a }, command: b, backup: c } }
  names: { platform: ec2, snapshot-bucket: etcd, restore: { velero: { schedule: a }, exclude: [data] } }
  containers: { platform: ecs, restore: { velero: { schedule: a } } }

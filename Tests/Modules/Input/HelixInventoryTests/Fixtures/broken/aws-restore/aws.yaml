region: eu-central-1
targets:
  half: { platform: ec2, snapshot-bucket: etcd, restore: { command: restore } }
  both: { platform: ec2, snapshot-bucket: etcd, restore: { velero: { schedule: a }, command: b, backup: c } }
  names: { platform: ec2, snapshot-bucket: etcd, restore: { velero: { schedule: a }, exclude: [data] } }
  containers: { platform: ecs, restore: { velero: { schedule: a } } }
  whole: { platform: eks, version: "1.35", restore: { velero: { schedule: a } } }
  system: { platform: eks, version: "1.35", restore: { velero: { schedule: a }, namespaces: [kube-system] }, storage-classes: [A b] }
  limits: { platform: ec2, snapshot-bucket: etcd, autoscale: { min: 3, max: 2 }, manifests: [a] }
  tasks:
    platform: ecs
    services:
      page:
        image: a
        memory: 4096
        public-port: 80
        secrets:
          KEY: hunter2
      web-1: { image: a, environment: { EMPTY: "", "A=": b, LIST: [a] } }
      web1:
        image: a
        environment: { KEY: a }
        secrets: { KEY: "arn:aws:ssm:eu-central-1:123456789012:parameter/*" }
  named: { platform: ec2, snapshot-bucket: etcd, drill-egress: [example.org, 192.0.2.7/33] }
  managed: { platform: eks, version: "1.35", drill-egress: [192.0.2.0/24] }

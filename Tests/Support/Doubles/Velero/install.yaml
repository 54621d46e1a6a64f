# The objects of a Velero installation that `server` needs. Apply Tests/Support/Doubles/Velero/velero-fields.yaml first.
---
apiVersion: v1
kind: Namespace
metadata: { name: velero }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: node-agent, namespace: velero }
spec:
  selector: { matchLabels: { role: node-agent } }
  template:
    metadata: { labels: { role: node-agent } }
    spec:
      terminationGracePeriodSeconds: 1
      tolerations: [{ operator: Exists }]
      volumes: [{ name: host-pods, hostPath: { path: /var/lib/kubelet/pods } }]
      containers:
        - name: node-agent
          image: busybox:1
          command: [sleep, "2147483647"]
          volumeMounts: [{ name: host-pods, mountPath: /host_pods, mountPropagation: HostToContainer }]
---
apiVersion: velero.io/v1
kind: BackupStorageLocation
metadata: { name: s3, namespace: velero }
spec: { provider: aws, objectStorage: { bucket: velero }, default: true }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: volume-policy, namespace: velero }
data:
  policy.yaml: |
    version: v1
    volumePolicies:
      - conditions: { volumeTypes: [emptyDir] }
        action: { type: skip }
      - conditions: { pvcPhase: [Pending] }
        action: { type: skip }
---
apiVersion: velero.io/v1
kind: Schedule
metadata: { name: daily, namespace: velero }
spec:
  schedule: "0 3 * * *"
  template:
    defaultVolumesToFsBackup: true
    resourcePolicy: { kind: configmap, name: volume-policy }

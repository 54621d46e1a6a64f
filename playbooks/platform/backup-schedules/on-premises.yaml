# Backups to the on-premises location, kept for 7 days, 30 days and a year.
# The volume policy and the schedules for the default location, S3, are in playbooks/manifests/velero-schedules.yaml.
apiVersion: velero.io/v1
kind: Schedule
metadata: { name: on-premises-daily, namespace: velero }
spec:
  schedule: "30 0 * * *"
  template:
    ttl: 168h0m0s
    storageLocation: on-premises
    defaultVolumesToFsBackup: true
    resourcePolicy: { kind: configmap, name: volume-policy }
    excludedNamespaces: [velero]
    includeClusterResources: true
---
apiVersion: velero.io/v1
kind: Schedule
metadata: { name: on-premises-weekly, namespace: velero }
spec:
  schedule: "30 1 * * 0"
  template:
    ttl: 720h0m0s
    storageLocation: on-premises
    defaultVolumesToFsBackup: true
    resourcePolicy: { kind: configmap, name: volume-policy }
    excludedNamespaces: [velero]
    includeClusterResources: true
---
apiVersion: velero.io/v1
kind: Schedule
metadata: { name: on-premises-monthly, namespace: velero }
spec:
  schedule: "30 5 1 * *"
  template:
    ttl: 8760h0m0s
    storageLocation: on-premises
    defaultVolumesToFsBackup: true
    resourcePolicy: { kind: configmap, name: volume-policy }
    excludedNamespaces: [velero]
    includeClusterResources: true

# Backups to Velero's default location, kept for 7 days, 30 days and a year; see docs/guides/platform.md.
# Saving the files in volumes requires Velero's node agent.
# Without includeClusterResources, excluding a namespace also excludes cluster-scoped objects
# (vmware-tanzu/velero site/content/docs/main/resource-filtering.md).
apiVersion: velero.io/v1
kind: Schedule
metadata: { name: daily, namespace: velero }
spec:
  schedule: "0 2 * * *"
  template:
    ttl: 168h0m0s
    defaultVolumesToFsBackup: true
    excludedNamespaces: [velero]
    includeClusterResources: true
---
apiVersion: velero.io/v1
kind: Schedule
metadata: { name: weekly, namespace: velero }
spec:
  schedule: "0 3 * * 0"
  template:
    ttl: 720h0m0s
    defaultVolumesToFsBackup: true
    excludedNamespaces: [velero]
    includeClusterResources: true
---
apiVersion: velero.io/v1
kind: Schedule
metadata: { name: monthly, namespace: velero }
spec:
  schedule: "0 4 1 * *"
  template:
    ttl: 8760h0m0s
    defaultVolumesToFsBackup: true
    excludedNamespaces: [velero]
    includeClusterResources: true

# Backup schedules for clusters that run Velero; see docs/guides/failover.md.
apiVersion: velero.io/v1
kind: Schedule
metadata: { name: daily, namespace: velero }
spec:
  schedule: "0 2 * * *"
  template: { ttl: 168h0m0s }
---
apiVersion: velero.io/v1
kind: Schedule
metadata: { name: weekly, namespace: velero }
spec:
  schedule: "0 3 * * 0"
  template: { ttl: 720h0m0s }
---
apiVersion: velero.io/v1
kind: Schedule
metadata: { name: monthly, namespace: velero }
spec:
  schedule: "0 4 1 * *"
  template: { ttl: 8760h0m0s }

apiVersion: v1
kind: ConfigMap
metadata:
  name: a
  annotations:
    helix.infra/wait: "no"
    helix.infra/timeout: "10"
    helix.infra/force-conflict: "true"
    helix.infra/something: "true"
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: b
  annotations:
    helix.infra/wait: false
    helix.infra/timeout: 1h30m
    helix.infra/force-conflicts: "true"

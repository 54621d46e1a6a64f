apiVersion: v1
kind: Namespace
metadata: { name: system-upgrade }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: system-upgrade-controller, namespace: system-upgrade }
spec:
  template:
    spec:
      containers: [{ name: c, image: "registry.example.org:5000/suc:v0.16.3" }]

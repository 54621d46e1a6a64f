- 1
---
kind: ConfigMap
metadata: { name: a }
---
apiVersion: v1
metadata: { name: a }
---
apiVersion: v1
kind: ConfigMap
---
apiVersion: v1
kind: ConfigMap
metadata: { labels: { a: b } }
---
apiVersion: batch/v1
kind: Job
metadata: { generateName: migrate- }
---
apiVersion: 1
kind: true
metadata: { name: 12 }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: numbers
  namespace: 7
  labels: { replicas: 3, on: yes }

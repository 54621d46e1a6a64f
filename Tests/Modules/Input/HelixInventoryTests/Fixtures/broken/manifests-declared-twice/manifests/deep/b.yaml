apiVersion: apps/v1beta2
kind: Deployment
metadata: { name: web, namespace: default }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: web, namespace: shop }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: tills.example.org }
spec: { group: example.org, scope: Cluster, names: { kind: Till } }

apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: tills.example.org }
spec: { group: example.org, scope: Namespaced, names: { kind: Till } }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: shops.example.org }
spec: { group: example.org, scope: Cluster, names: { kind: Shop } }

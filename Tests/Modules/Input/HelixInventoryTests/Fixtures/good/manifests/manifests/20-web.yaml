# two, and a document of nothing
---
apiVersion: v1
kind: ConfigMap
metadata: { name: web }
data: { text: "{{ not.a.template }}", mode: "0644" }
---
---
apiVersion: v1
kind: List
items:
  - { apiVersion: v1, kind: Namespace, metadata: { name: shop } }
  - { apiVersion: example.org/v1, kind: Till, metadata: { name: front } }
  - { apiVersion: example.org/v1, kind: Shop, metadata: { name: big, namespace: shop } }
  - { apiVersion: other.org/v1, kind: Any, metadata: { name: any } }

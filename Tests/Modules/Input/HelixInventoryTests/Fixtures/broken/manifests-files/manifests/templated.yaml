apiVersion: v1
kind: ConfigMap
metadata: { name: t }
data: { a: "{{ x }}" }

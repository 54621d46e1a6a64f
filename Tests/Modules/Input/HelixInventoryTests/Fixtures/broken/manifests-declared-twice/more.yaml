apiVersion: example.org/v1
kind: Till
metadata: { name: front, namespace: shop }

apiVersion: v1
kind: Secret
metadata: { name: sealed }
stringData: { password: "ENC[AES256_GCM,data:abc,type:str]" }
sops: { mac: "ENC[AES256_GCM,data:abc,type:str]" }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: sealed }
data: { password: "ENC[AES256_GCM,data:abc,type:str]" }
sops: { mac: "ENC[AES256_GCM,data:abc,type:str]" }

cluster-init: true
etcd-s3-access-key: canary-s3-access-key
etcd-s3-secret-key: canary-s3-secret-key
tls-san: 10.77.0.11
token: canary0f00d5ecre7of-the-labs

mirrors:
  registry.example.org:
    endpoint:
      - "http://10.77.0.1:8000"
configs:
  "registry.example.org":
    auth:
      username: puller
      password: canary-registry-password

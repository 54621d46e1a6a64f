# The k3s cluster that runs on the hosts in hosts.yaml.
cluster: helix

k3s:
  version: v1.29.4+k3s1
  servers: master                 # host patterns in hosts.yaml
  agents: worker
  endpoint: 10.77.0.10            # the API address for nodes and users
  token: { secret: k3s-token }    # the name of a secret, never its value
  config:                         # every node's config.yaml
    kubelet-arg:
      - image-gc-high-threshold=55
      - image-gc-low-threshold=50
  server-config:
    disable: [traefik, servicelb]
    secrets-encryption: true
    tls-san: [10.77.0.10]
  artifacts:
    mirror: http://10.77.0.1:8000 # the demo's mirror; remove it to download from GitHub

kubeconfig: .helix-infra/kubeconfig

upgrade:
  strategy: controller            # or ssh: helix-infra upgrades the nodes itself
  plans:
    servers: { concurrency: 1 }
    agents: { concurrency: 2, drain: { timeout: 300s } }

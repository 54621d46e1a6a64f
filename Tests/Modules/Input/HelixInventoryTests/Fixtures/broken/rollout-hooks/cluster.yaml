cluster: home
k3s:
  version: v1.29.1+k3s2
  servers: master
  agents: worker
  endpoint: 10.0.0.10
  token: { secret: k3s-token }
  server-config:
    tls-san: [10.0.0.10]
rollout:
  watch: soon
  hooks:
    before:
      - { run: ./balancer drain, hosts: wroker }
      - { run: ./balancer drain, hosts: "worker:!worker" }
      - { run: ./balancer drain, on: server }
      - { hosts: worker }
      - []
    before-all: [kubectl, -n, rook-ceph, get, pods]
    after-all: { run: ./say done, on: node }
    afterwards: ./say done

cluster: home
k3s:
  version: "{{ k3s_version }}"
  servers: master
  agents: worker
  endpoint: "{{ vip }}"
  token: { secret: k3s-token }
  server-config:
    tls-san: ["{{ vip }}", "{{ domain }}"]
    etcd-snapshot-name: "{{ ansible_host }}"
    agent-token: { secret: agent-token }
  agent-config:
    node-label: ["example.org/rack={{ rack }}"]

cluster: home
k3s:
  version: v1.29.1+k3s2
  servers: master
  agents: worker
  token: { secret: k3s-token }
  config:
    node-ip: "{{ ansible_host }}"
  server-config:
    tls-san: ["{{ vip }}"]
    agent-token: geheim
  agent-config:
    node-label: ["example.org/rack={{ rack }}"]
secrets:
  files: ["{{ inventory_dir }}/k3s.sops.yaml"]

---
ansible_user: ops
ansible_ssh_private_key_file: .lab/id_ed25519
ansible_ssh_common_args: -o UserKnownHostsFile=.lab/known_hosts -o StrictHostKeyChecking=yes
k3s_version: v1.29.4+k3s1
systemd_dir: /etc/systemd/system
apiserver_endpoint: 10.77.0.10
k3s_token: canary0f00d5ecre7of-the-labs
flannel_iface: "{{ ansible_facts.default_ipv4.interface }}"
k3s_node_ip: "{{ ansible_facts[flannel_iface]['ipv4']['address'] }}"
k3s_master_taint: "{{ groups['node'] | default([]) | length > 0 }}"
extra_args: --flannel-iface={{ flannel_iface }} --node-ip={{ k3s_node_ip }}
extra_server_args: >-
  {{ extra_args }}
  {% if k3s_master_taint %}--node-taint node-role.kubernetes.io/master=true:NoSchedule {% endif %}
  --tls-san {{ apiserver_endpoint }}
  --disable servicelb
  --disable traefik
extra_agent_args: "{{ extra_args }}"
metal_lb_ip_range: 10.77.0.80-10.77.0.90
custom_registries: true
custom_registries_yaml: |
  mirrors:
    registry.example.org:
      endpoint:
        - "http://10.77.0.1:8000"
  configs:
    "registry.example.org":
      auth:
        username: puller
        password: canary-registry-password
proxy_env:
  HTTP_PROXY: http://10.77.0.1:3128
  HTTPS_PROXY: http://10.77.0.1:3128
  NO_PROXY: localhost,127.0.0.0/8,10.0.0.0/8

---
k3s_cluster:
  children:
    server:
      hosts:
        10.77.0.11:
    agent:
      hosts:
        10.77.0.21:
  vars:
    ansible_port: 22
    ansible_user: ops
    ansible_ssh_private_key_file: .lab/id_ed25519
    ansible_ssh_common_args: -o UserKnownHostsFile=.lab/known_hosts -o StrictHostKeyChecking=yes
    k3s_version: v1.29.4+k3s1
    token: "canary0f00d5ecre7of-the-labs"
    api_endpoint: "{{ hostvars[groups['server'][0]]['ansible_host'] | default(groups['server'][0]) }}"
    extra_server_args: --disable=traefik,servicelb --kube-apiserver-arg event-ttl=2h
    server_config_yaml: |
      cluster-init: true
      etcd-s3-access-key: canary-s3-access-key
      etcd-s3-secret-key: canary-s3-secret-key
    agent_config_yaml: |
      node-label:
        - example.org/disk=ssd

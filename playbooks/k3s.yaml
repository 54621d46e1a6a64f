# Installs and configures the cluster in inventory/cluster.yaml: the first server, then the other
# servers one at a time, then the agents.
- name: Install k3s
  hosts: k3s_cluster
  become: true
  gather_facts: false
  tags: k3s
  roles:
    - helix.infra.raspberry_pi # changes only a Raspberry Pi without the memory cgroup
    - helix.infra.k3s

# Upgrades the cluster to k3s.version in inventory/cluster.yaml, through
# system-upgrade-controller: the servers one at a time, then the agents.
- name: Upgrade k3s
  hosts: k3s_cluster
  become: true
  gather_facts: false
  tags: upgrade
  roles:
    - helix.infra.system_upgrade

# Creates the node pools in inventory/linode.yaml, and installs their autoscaler.
- name: Linode pools
  hosts: master
  become: true
  gather_facts: false
  tags: linode
  roles:
    - helix.infra.linode_pool

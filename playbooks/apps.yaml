# Installs the age key for Flux, then applies the manifests that inventory/cluster.yaml lists.
- name: Install the age key and the manifests
  hosts: master
  become: true
  gather_facts: false
  tags: apps
  roles:
    - helix.infra.sops_age
    - helix.infra.manifests

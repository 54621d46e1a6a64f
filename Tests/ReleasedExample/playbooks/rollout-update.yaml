# Updates packages and reboots nodes that require it: servers one at a time, then agents. Configure it
# with os-update in cluster.yaml. It is not part of site.yaml, because it disrupts workloads.
- name: Update packages and reboot, one node at a time
  hosts: k3s_cluster
  become: true
  gather_facts: false
  tags: rollout-update
  roles:
    - helix.infra.rollout_update

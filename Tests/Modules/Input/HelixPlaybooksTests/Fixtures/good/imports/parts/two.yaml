- name: Cluster
  hosts: [master, worker]
  become: true
  any_errors_fatal: false
  roles:
    - helix.infra.k3s
    - { role: helix.infra.k3s, tags: [again] }
  pre_tasks:
    - hostname: name=before
  tasks:
    - hostname: name=after
  post_tasks:
    - hostname: name=last

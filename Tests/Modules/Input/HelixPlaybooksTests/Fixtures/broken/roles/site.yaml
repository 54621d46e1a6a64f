- hosts: all
  roles:
    - helix.infra.k3
    - helix.infra.linode_pool
    - { role: helix.infra.k3s, when: true, rool: x }
    - [x]
    - geerlingguy.docker

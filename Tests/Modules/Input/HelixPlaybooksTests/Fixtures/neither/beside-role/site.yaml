- hosts: all
  roles: [helix.infra.k3s]
  tasks: [{ command: "true" }]
- import_playbook: community.general.site
- hosts: all
  roles: [helix.infra.k3s]

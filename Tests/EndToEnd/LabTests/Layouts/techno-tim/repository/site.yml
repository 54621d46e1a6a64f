---
- name: Install k3s on master
  hosts: master
  become: true
  roles:
    - role: k3s_server

- name: Install k3s on node
  hosts: node
  become: true
  roles:
    - role: k3s_agent

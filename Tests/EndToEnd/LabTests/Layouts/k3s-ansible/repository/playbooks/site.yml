---
- name: Install k3s on server
  hosts: server
  become: true
  roles:
    - role: k3s_server

- name: Install k3s on agent
  hosts: agent
  become: true
  roles:
    - role: k3s_agent

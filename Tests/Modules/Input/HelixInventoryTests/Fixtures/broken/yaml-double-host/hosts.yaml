all:
  hosts:
    web-1: { ansible_host: 10.0.0.1 }
    web-2: { ansible_host: 10.0.0.2 }
    web-1: { ansible_host: 10.0.0.3 }
  vars:
    ansible_user: ops
    ansible_user: root

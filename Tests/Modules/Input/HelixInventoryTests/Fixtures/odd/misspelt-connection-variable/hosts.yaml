all:
  vars:
    ansible_usr: ops
  hosts:
    web-1: { ansible_hots: 10.0.0.1 }

all:
  vars:
    - ansible_user: ops
  hosts:
    web-1:

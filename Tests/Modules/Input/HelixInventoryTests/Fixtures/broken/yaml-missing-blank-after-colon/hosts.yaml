all:
  hosts:
    web-1:
      ansible_host:10.0.0.1
      ansible_user: ops

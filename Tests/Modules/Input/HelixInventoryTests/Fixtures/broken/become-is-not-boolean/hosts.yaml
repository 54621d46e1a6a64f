all:
  hosts:
    web-1: { ansible_become: sudo, ansible_host: [10.0.0.1, 10.0.0.2] }

all:
  children:
    master: { hosts: { master-1: { ansible_host: 192.0.2.11 } } }

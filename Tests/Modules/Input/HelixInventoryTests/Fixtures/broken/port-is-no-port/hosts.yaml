all:
  hosts:
    web-1: { ansible_port: ssh }
    web-2: { ansible_port: 70000 }

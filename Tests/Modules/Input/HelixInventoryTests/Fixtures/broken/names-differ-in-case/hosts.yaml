all:
  hosts:
    Web-1: { ansible_host: 10.0.0.1 }
    web-1: { ansible_host: 10.0.0.2 }

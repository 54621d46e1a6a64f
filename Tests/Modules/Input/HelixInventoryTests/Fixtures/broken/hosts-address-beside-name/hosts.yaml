all:
  hosts:
    web-1: 10.0.0.1
    web-2: 10.0.0.2

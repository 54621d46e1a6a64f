all:
  hosts:
    web-1: *defaults

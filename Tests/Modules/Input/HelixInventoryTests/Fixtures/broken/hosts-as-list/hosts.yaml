all:
  hosts:
    - web-1
    - web-2

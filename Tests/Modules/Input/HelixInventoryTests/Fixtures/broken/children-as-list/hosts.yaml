all:
  children:
    - master
    - worker
master:
  hosts:
    master-1:

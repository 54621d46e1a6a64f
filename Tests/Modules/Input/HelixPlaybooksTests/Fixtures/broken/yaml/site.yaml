- hosts: all
  tasks:
    - hostname: { name: "x }

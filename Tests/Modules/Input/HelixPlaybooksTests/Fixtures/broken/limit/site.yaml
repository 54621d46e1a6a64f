- hosts: all
  tasks:
    - hostname: name={{ nope }}

all:
  vars:
    motd: Warning: authorised people only
  hosts:
    web-1:

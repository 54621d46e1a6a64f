server:
  hosts: { pi-1: { ansible_host: 10.0.0.11 } }
  vars: { role: server }
nas:
  hosts: { nas-1: { size: 16 } }

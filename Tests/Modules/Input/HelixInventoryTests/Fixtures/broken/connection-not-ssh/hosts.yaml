all:
  hosts:
    win-1: { ansible_connection: winrm }
    web-1: { ansible_connection: local }

all:
  hosts:
    web-1:
      ansible_host: {{ address }}

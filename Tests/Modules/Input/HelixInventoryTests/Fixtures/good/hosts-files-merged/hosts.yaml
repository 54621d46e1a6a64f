nas:
  hosts:
    nas-1: { ansible_host: 10.0.0.5, size: 8 }

all:
  children:
    master:
      hosts:
        master-1: { ansible_host: 10.0.0.11 }
        master-2: { ansible_host: 10.0.0.12 }
        master-3: { ansible_host: 10.0.0.13 }
    worker:
      hosts:
        worker-1: { ansible_host: 10.0.0.21 }
        worker-2: { ansible_host: 10.0.0.22 }

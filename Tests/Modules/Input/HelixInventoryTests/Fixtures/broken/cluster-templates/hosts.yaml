all:
  children:
    master:
      hosts:
        master-1: { ansible_host: 10.0.0.11 }
    worker:
      hosts:
        worker-1: { ansible_host: 10.0.0.21, rack: a1 }
        worker-2: { ansible_host: 10.0.0.22, rack: b2 }

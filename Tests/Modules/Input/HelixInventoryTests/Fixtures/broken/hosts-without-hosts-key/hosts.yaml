all:
  children:
    master:
      master-1: { ansible_host: 10.0.0.11 }

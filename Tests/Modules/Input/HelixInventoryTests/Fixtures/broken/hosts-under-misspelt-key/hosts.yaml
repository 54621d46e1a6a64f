all:
  children:
    master:
      host:
        master-1:
    worker:
      hostss:
        worker-1:

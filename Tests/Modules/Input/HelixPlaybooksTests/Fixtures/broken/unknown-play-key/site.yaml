- hosts: all
  rols: [helix.infra.k3s]
  serial: 1
  strategy: free
  handlers: []
  tsks: []

all:
  children:
    master:
      hosts:
        master-1: { ansible_host: 192.0.2.11, k3s_config: { node-ip: "10.0.0.11,fd00::11" } }

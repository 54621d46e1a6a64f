all:
  hosts:
    web-1: { host_key: [ssh-ed25519, AAAA] }

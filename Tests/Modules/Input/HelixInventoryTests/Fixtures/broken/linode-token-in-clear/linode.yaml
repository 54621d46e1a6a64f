token: 0123456789abcdef
region: eu-central
pools:
  burst:
    type: g6-nanode-1
    maximum: 5

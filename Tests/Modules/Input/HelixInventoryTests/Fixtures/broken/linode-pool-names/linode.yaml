token: { secret: linode-token }
pools:
  Burst--1:
    type: g6-nanode-1
    maximum: 5

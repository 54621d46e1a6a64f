token: { secret: linode-token }
region: eu-central
pools:
  burst:
    type: nanode
    minimum: 6
    maximum: 5

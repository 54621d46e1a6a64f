node-label:
  - example.org/disk=ssd

hostfile: file
list:
  - { k: v }
  - [nested]

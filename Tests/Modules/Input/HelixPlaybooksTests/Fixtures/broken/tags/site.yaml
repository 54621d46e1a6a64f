- hosts: all
  tags: [a, [b], "{{ c }}"]

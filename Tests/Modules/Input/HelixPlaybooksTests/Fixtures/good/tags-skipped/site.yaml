- hosts: all
  tags: base
  roles: [{ role: helix.infra.k3s, tags: cluster }]
  tasks:
    - { name: one, hostname: name=x, tags: one }
    - { name: one and two, hostname: name=x, tags: "one,two" }
    - { name: always, hostname: name=x, tags: always }
    - { name: never and three, hostname: name=x, tags: [never, three] }
- hosts: worker
  tasks:
    - { name: untagged, hostname: name=x }

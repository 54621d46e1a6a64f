common: &common
  vars: &vars
    ansible_user: ops
    tags: [a, b]
all:
  children:
    web:
      hosts:
        web-[01:03]:
        web-[a:c].example.org: { rack: 1 }
        db-[1:7:3]:
        box:2222:
        "10.2.0.[1:2]":
    mail:
      vars:
        <<: *vars
        tags: [c]
      hosts: smtp
ungrouped:
  hosts:
    stray:
    box:

# Who wins: depth, priority, names, files, hosts.
all:
  vars:
    from: all-inline
    only_all: 1
    deep: { a: 1, b: 2 }
    mode: 0644
    version: 1.30
    when: 2024-01-31
    nothing:
    truth: yes
    ratio: 1.5e+3
    sexagesimal: 1:30
  hosts:
    lone-1:
  children:
    zebra:
      vars: { from: zebra-inline, sibling: zebra, priority: zebra }
      hosts:
        both:
    alpha:
      vars: { from: alpha-inline, sibling: alpha, priority: alpha, ansible_group_priority: 10 }
      hosts:
        both: { own: inline, hostfile: inline }
      children:
        inner:
          vars: { sibling: inner, deep: { c: 3 } }
          hosts:
            both:
            inside: { ansible_host: 10.1.0.1 }
    empty:
    parent:
      children:
        inner:
        leaf:
          hosts:
            tip:

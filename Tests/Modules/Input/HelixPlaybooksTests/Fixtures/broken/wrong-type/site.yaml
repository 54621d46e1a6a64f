- hosts: all
  vars: { list: [1], word: maybe }
  tasks:
    - hostname: { name: [a] }
    - hostname: { name: yes }
    - sysctl: { name: a, value: 0644 }
    - sysctl: { name: a, value: 1.30 }
    - sysctl: { name: a, reload: perhaps }
    - sysctl: { name: a, reload: "{{ word }}" }
    - apt: { name: x, cache_valid_time: soon }
    - apt: { name: { a: b } }
    - file: { path: /x, labels: [] }
    - hostname: { name: "{{ list }}" }
    - hostname: [a]
    - hostname: { name: x }
      args: text

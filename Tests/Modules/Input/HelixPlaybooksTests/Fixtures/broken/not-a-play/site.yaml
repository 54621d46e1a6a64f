- hosts all
- [x]
- hosts: all
  tasks: { a: b }
  tags: { a: b }
  vars: [a]
  become: perhaps

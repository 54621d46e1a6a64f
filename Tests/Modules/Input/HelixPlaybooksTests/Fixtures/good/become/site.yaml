- hosts: all
  become: true
  become_user: root
  tasks:
    - { name: play, hostname: name=x }
    - { name: task, hostname: name=x, become: no }
- hosts: localhost
  tasks:
    - { name: nobody says, hostname: name=x }
    - { name: task, hostname: name=x, become: true }

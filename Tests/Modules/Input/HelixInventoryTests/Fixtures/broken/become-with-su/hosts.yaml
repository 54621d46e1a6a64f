all:
  vars:
    ansible_become: true
    ansible_become_method: su
    ansible_become_user: [postgres]
  hosts:
    web-1:
    web-2:

- hosts: all
  become: true
  become: false

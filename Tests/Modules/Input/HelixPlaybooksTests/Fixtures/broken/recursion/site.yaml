- hosts: master
  vars:
    me: "{{ me }}"
  tasks:
    - hostname: { name: "{{ circle_a }}" }
    - hostname: { name: "{{ me }}" }

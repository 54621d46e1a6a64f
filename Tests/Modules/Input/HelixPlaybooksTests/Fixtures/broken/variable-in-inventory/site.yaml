- hosts: all
  tasks:
    - hostname: { name: "{{ wrong }}" }

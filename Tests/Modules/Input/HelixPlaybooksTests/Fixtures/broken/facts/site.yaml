- hosts: all
  tasks:
    - hostname: { name: "{{ ansible_facts['hostname'] }}" }
    - hostname: { name: "{{ ansible_distribution | default('x') }}" }
    - hostname: { name: "{{ ansible_nothing_known }}" }

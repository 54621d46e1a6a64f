- hosts: all
  become_user: postgres
  become_method: su
  any_errors_fatal: true
  gather_facts: maybe
  tasks:
    - { hostname: name=x, become: "{{ true }}" }

- hosts: all
  tasks:
    - ansible.builtin.coppy: { dest: /x, content: y }
    - command: reboot
    - ansible.builtin.lineinfile: { path: /x }
    - include_tasks: more.yaml
    - ansible.builtin.user: name=x
    - wholly_unheard_of: { a: b }
    - name: nothing in it
    - hostname: name=x
      timezone: name=UTC
    - just text

# What only Ansible does, each thing once.
- name: ordinary Ansible
  hosts: all
  become: true
  vars:
    ports: { web: 80, api: 6443 }
  vars_files: [vault.yaml]
  handlers:
    - name: note the change
      copy: { content: "changed once\n", dest: /srv/handled }
  pre_tasks:
    - name: look for Debian
      stat: { path: /etc/debian_version }
      register: debian
    - name: ask for the machine
      command: uname -m
      register: machine
      changed_when: false
      check_mode: false
  roles: [greeting]
  tasks:
    - name: combine what is known
      set_fact: { line: "{{ ansible_facts.os_family | lower }} {{ machine.stdout }}" }
    - name: write it on Debian alone
      copy: { content: "{{ line }}\n", dest: /srv/line }
      when: debian.stat.exists
      notify: note the change
    - name: never on anything else
      copy: { content: "", dest: /srv/never }
      when: not debian.stat.exists
    - name: a user
      user: { name: deploy, shell: /bin/sh, create_home: false }
    - name: a line in a file
      lineinfile: { path: /srv/hosts, line: "10.0.0.1 registry", create: true, mode: "0644" }
    - name: a collection's module
      community.general.ini_file: { path: /srv/app.ini, section: web, option: port, value: "80", mode: "0644" }
    - name: what another host says
      command: echo from here
      delegate_to: localhost
      become: false
      register: elsewhere
      changed_when: false
    - copy: { content: "{{ elsewhere.stdout | default('') }}\n", dest: /srv/elsewhere }
    - name: something once
      command: touch /srv/once
      args: { creates: /srv/once }
    - name: try, and mend
      block: [{ command: "false" }]
      rescue: [{ copy: { content: "mended\n", dest: /srv/mended } }]
    - name: tasks of another file
      include_tasks: port.yaml
      loop: "{{ ports | dict2items }}"
    - name: a secret
      copy: { content: "{{ password }}\n", dest: /srv/password, mode: "0600" }
- name: what the play before has found lives on
  hosts: all
  gather_facts: false
  tasks:
    - copy: { content: "{{ line }}\n", dest: /srv/later }

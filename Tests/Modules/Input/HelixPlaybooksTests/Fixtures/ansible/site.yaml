- name: native
  hosts: all
  tasks: [{ hostname: { name: "{{ inventory_hostname }}" } }]
- name: a condition
  hosts: all
  tasks:
    - hostname: { name: a }
    - hostname: { name: b }
      when: later
- name: a command
  hosts: all
  tasks: [{ command: "true" }]
- name: a collection's module
  hosts: all
  tasks: [{ kubernetes.core.k8s: { state: present } }]
- name: an argument that only Ansible has
  hosts: all
  tasks: [{ copy: { content: a, dest: /a, backup: true } }]
- name: a value that only Ansible has
  hosts: all
  tasks: [{ file: { path: /a, state: touch } }]
- name: a role made of tasks
  hosts: all
  roles: [{ role: geerlingguy.docker, docker_edition: ce }]
- name: a fact
  hosts: all
  tasks: [{ hostname: { name: "{{ ansible_facts.hostname }}" } }]
- name: a filter
  hosts: all
  tasks: [{ hostname: { name: "{{ 'a' | regex_replace('a', 'b') }}" } }]
- name: handlers
  hosts: all
  handlers: [{ service: { name: ssh, state: restarted } }]
- name: a variable that an earlier play may set
  hosts: all
  tasks: [{ hostname: { name: "{{ registered.stdout }}" } }]
- name: by wish
  hosts: all
  vars: { helix_engine: ansible }
  tasks: [{ hostname: { name: a } }]
- import_playbook: imported.yaml
  when: sometimes
- name: "by {{ template }}"
  hosts: "{{ target }}"
  serial: 1
- import_playbook: "{{ kind }}.yaml"
- import_playbook: k3s.orchestration.site
- name: native, but behind plays that nobody has counted
  hosts: all
  tasks: [{ hostname: { name: a } }]

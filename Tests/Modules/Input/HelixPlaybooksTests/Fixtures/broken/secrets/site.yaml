- hosts: worker-1
  vars_files: [vars.sops.yaml]
  tasks:
    - copy: { content: x, dest: "/etc/{{ db.password }}" }
    - copy: { content: x, dest: /etc/x, mode: "{{ db.password }}" }
    - copy: { src: "{{ db.password }}", dest: /etc/x }
    - template: { src: list.j2, dest: /etc/x }
    - apt: { name: "{{ keys }}" }
    - copy: { content: "{{ 'yes' if db.password == 'x' else 'no' }}", dest: /etc/x }
    - copy: { content: "{{ db }}", dest: /etc/x }
    - sysctl: { name: vm.swappiness, value: "{{ db.password }}" }
- hosts: worker-1
  vars_files: [plain.sops.yaml]
  tasks: []

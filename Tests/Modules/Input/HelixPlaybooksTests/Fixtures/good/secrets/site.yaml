- hosts: worker-1
  vars_files: [vars.sops.yaml]
  tasks:
    - copy: { content: "{{ db.password }}", dest: /etc/db }
    - name: "for {{ db.user }} with {{ db.password }}"
      copy: { content: "{{ db.user ~ ':' ~ db.password | b64encode }}", dest: "/etc/{{ db.user }}" }
    - template: { src: app.env.j2, dest: /etc/app.env }
    - copy: { content: "{{ item }}", dest: "/etc/key" }
      loop: "{{ keys }}"

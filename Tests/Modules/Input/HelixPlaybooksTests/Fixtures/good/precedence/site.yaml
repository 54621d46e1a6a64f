- hosts: worker
  vars: { a: play, b: play, c: play, d: play, e: play, zone: play }
  vars_files: [vars.yaml, "{{ second }}.yaml"]
  tasks:
    - name: "{{ a }} {{ b }} {{ c }} {{ d }} {{ e }} {{ zone }} {{ inventory_hostname }} {{ item }}"
      hostname: { name: x }
      vars: { c: task, d: task, item: task }
      loop: [loop]
    - name: "{{ role_word }} {{ playbook_dir }} {{ groups['master'] | join('+') }}"
      hostname: { name: "{{ hostvars['master-2.example.org'].data }}" }

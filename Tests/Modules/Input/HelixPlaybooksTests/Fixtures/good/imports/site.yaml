- name: First
  import_playbook: parts/one.yaml
  tags: from-import
  vars: { word: imported }
- ansible.builtin.import_playbook: parts/../parts/two.yaml

- import_playbook: nowher.yaml
- import_playbook: other.yaml
  when: true
  serial: 1
- import_playbook: [a]

---
- name: Record that the installer ran
  ansible.builtin.copy: { dest: /var/tmp/old-installer-ran, content: "yes", mode: "0644" }
- name: Restart k3s
  ansible.builtin.systemd: { name: k3s, state: restarted }

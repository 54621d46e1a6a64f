---
- name: Install k3s
  hosts: k3s_cluster
  become: true
  pre_tasks:
    - name: Record that the installer ran
      ansible.builtin.copy: { dest: /var/tmp/old-installer-ran, content: "yes", mode: "0644" }
    - name: Restart k3s
      ansible.builtin.systemd: { name: k3s, state: restarted }
  roles:
    - role: xanmanning.k3s

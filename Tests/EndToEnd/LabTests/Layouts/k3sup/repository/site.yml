---
- name: Install k3s on control
  hosts: control
  become: true
  tasks:
    - name: Record that the installer ran
      ansible.builtin.copy: { dest: /var/tmp/old-installer-ran, content: "yes", mode: "0644" }
    - name: Restart k3s
      ansible.builtin.systemd: { name: k3s, state: restarted }

- name: Install k3s on workers
  hosts: workers
  become: true
  tasks:
    - name: Record that the installer ran
      ansible.builtin.copy: { dest: /var/tmp/old-installer-ran, content: "yes", mode: "0644" }
    - name: Restart k3s
      ansible.builtin.systemd: { name: k3s-agent, state: restarted }

---
- name: Install k3s on servers
  hosts: servers
  become: true
  tasks:
    - name: Record that the installer ran
      ansible.builtin.copy: { dest: /var/tmp/old-installer-ran, content: "yes", mode: "0644" }
    - name: Restart k3s
      ansible.builtin.systemd: { name: k3s, state: restarted }

- name: Install k3s on agents
  hosts: agents
  become: true
  tasks:
    - name: Record that the installer ran
      ansible.builtin.copy: { dest: /var/tmp/old-installer-ran, content: "yes", mode: "0644" }
    - name: Restart k3s
      ansible.builtin.systemd: { name: k3s-agent, state: restarted }

# Units that are written, changed and misread by systemd until it is told.
- name: Units
  hosts: all
  become: true
  gather_facts: false
  tasks:
    - file: { path: /etc/systemd/system/ssh.service.d, state: directory }
    - copy: { dest: /etc/systemd/system/ssh.service.d/a.conf, content: "[Service]\nEnvironment=A=1\n" }
    - systemd: { name: ssh, state: started, daemon_reload: true }
    # The package starts the service before its options are there.
    - apt: { name: rpcbind }
    - copy: { dest: /etc/default/rpcbind, content: "OPTIONS=\"-w -l\"\n" }
    - service: { name: rpcbind, state: restarted }
    - copy:
        dest: /etc/systemd/system/tick.service
        content: "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n"
    - systemd: { daemon_reload: true }
    - service: { name: tick, enabled: true }
    - service: { name: tick, state: started }
    - copy: { dest: /etc/tick.conf, content: "tick\n" }
    - service: { name: tick, state: restarted }
    - copy:
        dest: /etc/init.d/old
        mode: "0755"
        content: |
          #!/bin/sh
          ### BEGIN INIT INFO
          # Provides: old
          # Required-Start:
          # Required-Stop:
          # Default-Start: 2 3 4 5
          # Default-Stop: 0 1 6
          # Short-Description: old
          ### END INIT INFO
          exit 0
    - systemd: { daemon_reload: true }
    - service: { name: old, enabled: true }
    - ansible.posix.sysctl: { name: net.ipv4.ip_forward, value: "1", sysctl_file: /etc/sysctl.d/50-twin.conf }
    - ansible.posix.sysctl: { name: net.ipv4.conf.all.forwarding, value: "1", sysctl_file: /etc/sysctl.d/50-twin.conf }
    - ansible.posix.sysctl: { name: net.ipv4.tcp_syncookies, state: absent, sysctl_file: /etc/sysctl.d/50-twin.conf }
    - community.general.timezone: { name: Europe/Berlin }

# Packages, and what later tasks make of the files and services that they bring.
- name: Packages
  hosts: all
  become: true
  gather_facts: false
  tasks:
    - apt: { update_cache: true }
    - apt: { name: [chrony, jq] }
    - apt: { name: "jq=1.*" }
    - copy: { dest: /etc/chrony/chrony.keys, content: "1 MD5 c2VjcmV0\n" }
    - copy:
        dest: /etc/chrony/conf.d/lab.conf
        content: "makestep 1 3\n"
        validate: grep makestep %s
    - file: { path: /etc/chrony/sources.d/README, state: absent }
    # No machine of the lab can set the clock, so chrony would not stay up.
    - systemd: { name: chrony, state: stopped, enabled: false }
    - apt: { name: nfs-common }
    - systemd: { name: "{{ item }}", state: stopped, enabled: false }
      loop: [rpcbind.socket, rpcbind.service]
    - apt: { name: open-iscsi, state: absent, purge: true }
    - apt: { name: [] }
    # Aliases, a comma-separated list with spaces, and dependencies that become manually installed.
    - apt: { pkg: "libjq1, libonig5 ", state: latest, update-cache: true, cache_valid_time: 3600 }
    - apt: { package: [" keepalived"], install-recommends: false, allow-downgrades: true }
    # A virtual package that mawk provides.
    - apt: { name: awk }
    - apt: { name: time-daemon, state: absent }
    # Another version is installed, so nothing is removed.
    - apt: { name: "kmod=0.1*", state: absent }
    # The configuration files remain.
    - apt: { name: cloud-init, state: absent }
    - apt: { cache_valid_time: 3600 }
    - apt: { update_cache: false }

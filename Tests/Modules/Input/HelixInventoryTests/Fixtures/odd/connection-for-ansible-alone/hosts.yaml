all:
  vars:
    ansible_become_exe: /opt/bin/sudo
    ansible_become_flags: -H -S -E
  hosts:
    web-1: { transport: tcp }
    web-2: { transport: libssh, ansible_become_exe: sudo, ansible_become_flags: -H -S -n }

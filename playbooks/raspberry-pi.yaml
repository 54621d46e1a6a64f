# Disables swap, and enables the memory cgroup on Raspberry Pi hosts. Apply it before site.yaml; see
# docs/guides/raspberry-pi.md.

# This play must stay native: helix-infra also disables dphys-swapfile, rpi-swap and zram, whereas Ansible only edits
# /etc/fstab.
- name: Disable swap
  hosts: k3s_cluster
  become: true
  gather_facts: false
  tags: raspberry-pi
  tasks:
    - name: Disable swap
      ansible.posix.mount:
        path: none
        fstype: swap
        state: absent

# Ansible runs this play.
- name: Enable the memory cgroup on Raspberry Pi hosts
  hosts: k3s_cluster
  become: true
  gather_facts: false
  serial: 1
  tags: raspberry-pi
  vars:
    has_memory_cgroup: >-
      grep -qsw memory /sys/fs/cgroup/cgroup.controllers || grep -qs '^memory.*[[:space:]]1$' /proc/cgroups
  tasks:
    # The first file that exists counts; a later one may be only a note about the new location.
    - name: Find the kernel command line
      ansible.builtin.stat:
        path: "{{ item }}"
      loop: [/boot/firmware/current/cmdline.txt, /boot/firmware/cmdline.txt, /boot/cmdline.txt]
      register: cmdline

    - name: Skip hosts that are not a Raspberry Pi
      ansible.builtin.meta: end_host
      when: cmdline.results | selectattr('stat.exists') | list | length == 0

    # The firmware reads only the first line, so each missing parameter is appended to it.
    - name: Add the kernel parameters
      ansible.builtin.replace:
        path: "{{ (cmdline.results | selectattr('stat.exists') | first).item }}"
        regexp: '\A(?!.*(?<!\S){{ item }}(?!\S))(.*?)[ \t]*(?=\r?$)'
        replace: '\1 {{ item }}'
      loop: [cgroup_memory=1, cgroup_enable=memory]

    # The running kernel decides, not the edit, so the next run makes up for a reboot that was interrupted.
    - name: Check for the memory cgroup
      ansible.builtin.shell: "{{ has_memory_cgroup }}"
      register: memory_cgroup
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Reboot, and wait for the memory cgroup
      ansible.builtin.reboot:
        test_command: "{{ has_memory_cgroup }}"
      when: memory_cgroup.rc != 0

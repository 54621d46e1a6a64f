# Prepares the hosts for k3s.
#
# This playbook also runs with Ansible: with the collections ansible.posix and community.general,
# "ansible-playbook -i inventory/hosts.yaml playbooks/prepare.yaml" makes the same changes.
- name: Prepare the hosts for k3s
  hosts: k3s_cluster
  become: true
  gather_facts: false
  tags: prepare
  vars:
    kernel_modules: [overlay, br_netfilter]
    kernel_settings:
      - { name: net.ipv4.ip_forward, value: "1" }
      - { name: net.bridge.bridge-nf-call-iptables, value: "1" }
      # The kubelet requires these values when protect-kernel-defaults is set.
      - { name: vm.overcommit_memory, value: "1" }
      - { name: vm.panic_on_oom, value: "0" }
      - { name: kernel.panic, value: "10" }
      - { name: kernel.panic_on_oops, value: "1" }
      # Each log and ConfigMap needs a watch, and the kernel's defaults allow only a few dozen pods.
      - { name: fs.inotify.max_user_instances, value: "8192" }
      - { name: fs.inotify.max_user_watches, value: "524288" }
  tasks:
    - name: Set the time zone
      community.general.timezone:
        name: "{{ timezone | default('Etc/UTC') }}"

    # libnss-myhostname resolves the host's own name, whatever /etc/hosts lists. Without it, sudo waits for DNS on
    # every call after the next task has renamed the host.
    - name: Install packages for volumes and operators
      ansible.builtin.apt:
        name: "{{ packages | default(['jq', 'libnss-myhostname', 'nfs-common', 'open-iscsi']) }}"
        state: present
        update_cache: true
        cache_valid_time: 86400

    - name: Set the hostname
      ansible.builtin.hostname:
        name: "{{ inventory_hostname }}"

    - name: Disable swap
      ansible.posix.mount:
        path: none
        fstype: swap
        state: absent

    - name: Load kernel modules for containers and networking
      community.general.modprobe:
        name: "{{ item }}"
        state: present
        persistent: present
      loop: "{{ kernel_modules }}"

    - name: Set kernel parameters
      ansible.posix.sysctl:
        name: "{{ item.name }}"
        value: "{{ item.value }}"
        sysctl_file: /etc/sysctl.d/90-k3s.conf
        reload: true
      loop: "{{ kernel_settings }}"
      loop_control:
        label: "{{ item.name }}"

    - name: Create the journald drop-in directory
      ansible.builtin.file:
        path: /etc/systemd/journald.conf.d
        state: directory
        owner: root
        group: root
        mode: "0755"

    - name: Limit the size of the journal
      ansible.builtin.copy:
        dest: /etc/systemd/journald.conf.d/50-k3s.conf
        content: |
          [Journal]
          SystemMaxUse=500M
          RuntimeMaxUse=100M
        owner: root
        group: root
        mode: "0644"

    - name: Write the message of the day
      ansible.builtin.template:
        src: motd.j2
        dest: /etc/motd
        owner: root
        group: root
        mode: "0644"

    - name: Disable unattended upgrades
      ansible.builtin.systemd_service:
        name: apt-daily-upgrade.timer
        state: stopped
        enabled: false

- name: Prepare {{ target_word }}
  hosts: all
  vars:
    target_word: machines
    mode_text: "640"
  tasks:
    - name: Name {{ inventory_hostname }}
      ansible.builtin.hostname:
        name: "{{ inventory_hostname_short }}"
    - timezone: name={{ zone }}
    - ansible.posix.sysctl: { key: vm.swappiness, value: 10, reload: yes }
    - copy:
        dest: /etc/motd
        mode: 0644
        content: |
          {{ inventory_hostname }} at {{ ansible_host }}:{{ ansible_port | default(22) }} as {{ ansible_user }}
          {{ group_names | join(',') }}; {{ only_workers | default('no worker') }}
    - file: path="{{ data }}" state=directory mode={{ mode_text }}
    - apt:
        pkg: "{{ packages }}"
        update-cache: true
        cache_valid_time: "3600"
    - ansible.builtin.apt: pkg=curl,wget state=latest
    - mount: {path: none, fstype: swap, state: absent}
    - service:
      args: { name: ssh, enabled: true }

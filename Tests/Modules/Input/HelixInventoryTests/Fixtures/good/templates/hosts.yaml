all:
  vars:
    domain: home.lan
    passwords: { sudo: geheim }
    ssh: { port: 2222 }
    ansible_host: "{{ inventory_hostname }}.{{ domain }}"
    ansible_port: "{{ ssh.port }}"
    ansible_become: "{{ 'master' in group_names }}"
    ansible_ssh_private_key_file: "{{ inventory_dir }}/../keys/{{ ansible_user | default('ops') }}"
    ansible_password: "{{ no_password | default('') }}"
  children:
    master:
      vars: { vip: 10.0.0.10, k3s_version: v1.29.1+k3s2 }
      hosts:
        master-1: { ansible_become_password: "{{ passwords.sudo }}" }
    worker:
      vars: { k3s_version: v1.29.1+k3s2, vip: 10.0.0.10, rack: a1 }
      hosts:
        worker-1:
          ansible_ssh_common_args: -J {{ hostvars[groups['master'][0]].ansible_host }}
          ansible_become_password: "{{ pin }}"
          pin: 1234

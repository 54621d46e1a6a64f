- hosts: worker
  vars:
    modules:
      - overlay
      - br_netfilter
    settings: [{ name: a.b, value: "1" }, { name: c.d, value: "{{ limits.own }}" }]
  tasks:
    - name: Load
      modprobe: { name: "{{ item }}", state: present }
      loop: "{{ modules }}"
    - name: Set {{ setting.name }}
      sysctl:
        name: "{{ setting.name }}"
        value: "{{ setting.value }}"
      loop: "{{ settings }}"
      loop_control: { loop_var: setting, label: "{{ setting.name }}" }
    - apt: { name: "{{ item }}" }
      with_items:
        - "{{ packages }}"
        - [vim, [htop]]
        - nano
    - file: { path: "/srv/{{ item }}", state: directory }
      loop: [one, "{{ inventory_hostname }}"]

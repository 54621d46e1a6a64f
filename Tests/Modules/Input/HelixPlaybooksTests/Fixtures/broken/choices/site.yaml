- hosts: worker
  vars: { wish: presnt }
  tasks:
    - modprobe: { name: a, state: presentt }
    - modprobe: { name: a, state: "{{ wish }}" }
    - mount: { path: none, fstype: ext4, state: mounted }

zone: UTC
ansible_become: false
ansible_port: 2222

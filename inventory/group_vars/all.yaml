ansible_user: ops                 # root, or a user with sudo
ansible_become: true

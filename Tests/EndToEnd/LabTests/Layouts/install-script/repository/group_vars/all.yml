---
ansible_user: ops
ansible_ssh_private_key_file: .lab/id_ed25519
ansible_ssh_common_args: -o UserKnownHostsFile=.lab/known_hosts -o StrictHostKeyChecking=yes

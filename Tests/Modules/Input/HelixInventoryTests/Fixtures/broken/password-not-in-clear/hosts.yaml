all:
  vars:
    ansible_password: "{{ vault_password }}"
    ansible_become_password: "$ANSIBLE_VAULT;1.1;AES256 6162"
  hosts:
    web-1:
    web-2: { ansible_password: [hunter2], ansible_become_pass: "", ansible_become_password: null }

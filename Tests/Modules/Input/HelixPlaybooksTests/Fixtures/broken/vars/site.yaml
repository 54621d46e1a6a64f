- hosts: all
  vars: { bad-name: x, 1st: y }
  tasks:
    - hostname: name=x
      vars: text
- hosts: all
  vars_files: [missing.yaml]
- hosts: all
  vars_files: list.yaml
- hosts: all
  vars_files: [{ a: b }, "{{ nowhere }}.yaml"]
- hosts: all
  vars: { inventory_hostname: x, playbook_dir: y }

- hosts: worker
  tasks:
    - hostname: name={{ item }}
      loop: one
    - hostname: name={{ item }}
      loop: "{{ zone }}"
    - hostname: name={{ item }}
      loop: [a]
      with_items: [b]
    - hostname: name=x
      loop_control: { label: x }
    - hostname: name={{ item }}
      loop: [a]
      loop_control: { index_var: i, lable: x, loop_var: [] }
    - hostname: name={{ itm }}
      loop: [a]
    - hostname: name=x
      with_fileglob: "*.txt"

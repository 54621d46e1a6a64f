- hosts: all
  tasks:
    - hostname: name=x
      tag: a
      when: true
      register: out
      notify: restart
      with_dict: {}
      nonsense_here: 1
    - block:
        - hostname: name=x
      rescue: []

- name: imported under a condition
  hosts: all
  tasks: [{ hostname: { name: a } }]

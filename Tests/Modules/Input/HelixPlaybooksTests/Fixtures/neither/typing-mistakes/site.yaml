- hosts: all
  tasks:
    - hostname: { name: "{{ inventory_hostnam }}" }
    - hostname: { name: a }
      whenn: true
    - hostnam: { name: a }
- hosts: all
  vars: { helix_engine: ansibel }
- hosts: all
  tasks: [{ ansible.builtin.hostnaem: { name: a } }]
- hosts: all
  tasks: [{ snap: { name: no mistake } }]

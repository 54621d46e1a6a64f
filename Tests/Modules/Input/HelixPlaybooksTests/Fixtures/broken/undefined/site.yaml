- hosts: all
  tasks:
    - hostname: { name: "{{ inventory_hostnam }}" }
    - name: on {{ zoen }}
      hostname: name=x
    - copy:
        dest: /x
        content: |
          first
            second {{ only_workers }}
    - sysctl: { name: a, value: "{{ limits.fils }}" }
    - sysctl: { name: a, value: "{{ hostvars['nobody'].zone }}" }
    - sysctl: { name: a, value: "{{ groups['mastr'] | join }}" }
    - hostname: { name: "{{ hostvars }}" }

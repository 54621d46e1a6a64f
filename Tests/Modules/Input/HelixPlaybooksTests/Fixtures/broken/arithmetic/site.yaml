- hosts: all
  tasks:
    - sysctl: { name: a, value: "{{ zone + 1 }}" }
    - sysctl: { name: a, value: "{{ limits.files / 0 }}" }
    - name: |
        {{ zone
           | upper
           | loewer }}
      hostname: name=x
    - name: >-
        folded text
        and {{ nowhere_to_be_found }}
      hostname: name=x
    - hostname: { name: 'it''s {{ absent_variable }}' }
    - hostname: { name: "\"quoted\" {{ absent_variable }}" }

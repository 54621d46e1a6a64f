all:
  children:
    web:
      vars:
        ansible_group_priority: high
      hosts:
        web-1:

ansible_group_priority: 5

- name: a port
  copy: { content: "{{ item.value }}\n", dest: "/srv/port-{{ item.key }}" }

- name: greet
  template: { src: motd.j2, dest: /etc/motd, mode: "0644" }

- hosts: worker
  tasks:
    - copy: { src: motdd, dest: /etc/motd }
    - copy: { src: folder, dest: /etc/motd }
    - copy: { src: [a], dest: /etc/motd }
    - template: { src: "{{ inventory_hostname }}.j2", dest: /etc/motd }
    - template: { src: undefined.j2, dest: /etc/motd }

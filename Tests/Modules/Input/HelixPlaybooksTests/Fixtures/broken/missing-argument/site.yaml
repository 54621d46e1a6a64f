- hosts: all
  tasks:
    - hostname:
    - copy: { dest: /x }
    - copy: { dest: /x, content: y, src: plain.txt }
    - template: { dest: /x }
    - sysctl: { name: }
    - hostname: { name: "{{ omit }}" }

- hosts: all
  vars:
    text: "{% if true %}x{% endif %}"
  tasks:
    - copy:
        dest: /x
        content: "{% for h in groups %}{{ h }}{% endfor %}"
    - template: { dest: /x, src: loop.j2 }
    - hostname: { name: "{{ lookup('env', 'HOME') }}" }
      vars: { a: "{{ }}" }

- hosts: all
  tasks:
    - hostname: web
    - file: path=/a state=directory nothing =x
    - 'copy': dest=/a content="a\nb"
    - file: "path=/a owner={{ 'a b' | nope }}"
    - hostname: "{{ words }}"

- hosts: worker-1
  vars: { which: b }
  tasks:
    - copy: { src: plain.txt, dest: /etc/plain }
    - copy: { src: beside.txt, dest: /etc/beside }
    - template: { src: unit.j2, dest: /etc/unit, mode: u=rw }
    - template: { src: "{{ which }}.j2", dest: "/etc/{{ which }}" }
    - copy: { src: "{{ 'plain' }}.txt", dest: /etc/again, owner: "{{ nobody | default(omit) }}" }
    - file: { path: /srv/shared, state: directory, mode: "{{ sticky }}" }
      vars: { sticky: 01777 }
    - copy: { content: "{{ daemon }}", dest: /etc/docker/daemon.json }
      vars: { daemon: { log-driver: journald, hosts: [ä] } }

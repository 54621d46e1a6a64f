# Files and folders of every sort, with what Ansible makes of modes and owners that are left out.
- name: Files
  hosts: all
  gather_facts: false
  tasks:
    - file: { path: /srv/app/data/cache, state: directory, owner: games, group: games, mode: "0750" }
    - file: { path: /srv/plain/below, state: directory }
    - copy: { dest: /srv/app/data/a.conf, content: "a = 1\n" }
    - copy: { dest: /srv/app/data/b.conf, content: "b = 1\n", mode: "u=rw,g=r,o=" }
    - file: { path: /srv/app/data/b.conf, owner: games }
    - copy: { dest: /srv/app/data/kept, content: "first\n", force: false }
    - copy: { src: site/, dest: /srv/app/site/, mode: "0644" }
    - copy: { src: site, dest: /srv/app }
    - copy: { src: site/index.html, dest: /srv/plain/ }
    - template: { src: greeting.j2, dest: /srv/plain/greeting }
    - file: { path: /srv/app/tree/one/two, state: directory }
    - copy: { dest: /srv/app/tree/one/run.sh, content: "#!/bin/sh\n" }
    - copy: { dest: /srv/app/tree/one/two/text, content: "text\n" }
    - file: { path: /srv/app/tree, state: directory, recurse: true, owner: games, mode: "u=rwX,g=rX,o=" }
    - file: { path: /srv/current, state: link, src: /srv/app }
    - copy: { dest: /srv/current/through-the-link, content: "x\n" }
    - file: { path: /srv/nothing, state: absent }
    - file: { path: /etc/motd, mode: a+r }
    - file: { path: /srv/team, state: directory, group: www-data, mode: "2775" }
    - copy: { dest: /srv/team/file, content: "group of the folder\n" }
    - file: { path: /srv/linked, state: link, src: /srv/team }
    - file: { path: /srv/linked, owner: games }
    - file: { path: /srv/link, state: link, src: /srv/team/file }

users:
  - name: ops
   shell: /bin/sh

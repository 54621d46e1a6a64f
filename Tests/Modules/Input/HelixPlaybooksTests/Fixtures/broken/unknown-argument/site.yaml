- hosts: all
  tasks:
    - copy: { dest: /x, content: y, contnt: z, remote_src: true }
    - sysctl: name=a vlaue=b
    - sysctl: { name: a, key: b }
    - hostname: name=a name=b

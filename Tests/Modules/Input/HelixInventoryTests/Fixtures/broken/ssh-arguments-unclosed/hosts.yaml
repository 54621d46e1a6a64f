all:
  vars:
    ansible_ssh_common_args: -o ProxyCommand="ssh -W %h:%p jump
  hosts:
    web-1:

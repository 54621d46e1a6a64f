hosts: all

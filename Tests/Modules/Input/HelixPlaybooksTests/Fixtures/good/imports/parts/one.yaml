- hosts: localhost
  gather_facts: false
  vars: { word: own }
  tasks:
    - hostname: name={{ word }}

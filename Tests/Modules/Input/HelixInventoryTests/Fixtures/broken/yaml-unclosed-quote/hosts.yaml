all:
  vars:
    note: "kept in the cellar
  hosts:
    web-1:

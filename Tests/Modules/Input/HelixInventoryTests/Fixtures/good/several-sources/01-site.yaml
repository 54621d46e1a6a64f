all:
  vars:
    place: site
    both: from the site
  children:
    servers:
      hosts:
        master-1: { ansible_host: 10.0.0.11, both: host of the site }
        master-2: { ansible_host: 10.0.0.12 }
    nodes:
      children:
        servers:

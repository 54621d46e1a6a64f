ansible_user: ops
ansible_become: true
zone: Europe/Berlin
base: "/srv/{{ inventory_hostname_short }}"
data: "{{ base }}/data"
packages: [curl, jq]
circle_a: "{{ circle_b }}"
circle_b: "x{{ circle_a }}"
limits:
  files: 1024
  own: "{{ limits.files * 2 }}"
wrong: "{{ zone | uper }}"

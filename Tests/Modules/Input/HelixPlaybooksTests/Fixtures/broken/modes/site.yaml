- hosts: worker
  tasks:
    - file: { path: /a, mode: 644 }
    - file: { path: /a, mode: "rw-r--r--" }
    - file: { path: /a, mode: "0999" }
    - file: { path: /a, mode: "u=rwz" }
    - file: { path: /a, mode: 1.5 }
    - file: { path: /a, mode: "{{ 'x' }}" }
    - file: { path: /a, mode: "{{ plain }}" }
      vars: { plain: 755 }
    - file: { path: /a, mode: "{{ plain }}" }
      vars: { plain: 400 }
    - file: { path: /a, mode: "{{ octal }}" }
      vars: { octal: 0644 }

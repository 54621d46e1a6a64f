---
roles:
  - name: xanmanning.k3s

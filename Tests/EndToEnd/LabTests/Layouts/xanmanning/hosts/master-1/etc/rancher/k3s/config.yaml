---

cluster-init: true
disable:
- traefik
- servicelb
kubelet-arg:
- max-pods=150
write-kubeconfig-mode: '0644'


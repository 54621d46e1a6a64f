---
k3s_cluster:
  hosts:
    kube-0:
      ansible_host: 10.77.0.11
      k3s_control_node: true
    kube-1:
      ansible_host: 10.77.0.21

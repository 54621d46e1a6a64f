---
ansible_user: someone
apiserver_endpoint: 10.77.0.99

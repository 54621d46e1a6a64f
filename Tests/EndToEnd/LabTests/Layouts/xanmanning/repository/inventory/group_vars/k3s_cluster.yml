---
ansible_user: ops
ansible_ssh_private_key_file: .lab/id_ed25519
ansible_ssh_common_args: -o UserKnownHostsFile=.lab/known_hosts -o StrictHostKeyChecking=yes
k3s_release_version: v1.29.4+k3s1
k3s_become: true
k3s_etcd_datastore: true
k3s_use_unsupported_config: true
k3s_service_after: [time-sync.target]
k3s_service_env_vars: { SITE_NOTE: second floor }
k3s_server:
  disable: [traefik, servicelb]
  write-kubeconfig-mode: "0644"
k3s_agent:
  kubelet-arg: [max-pods=150]

# The default playbook: prepares the hosts, then installs the cluster.
- import_playbook: prepare.yaml
- import_playbook: k3s.yaml

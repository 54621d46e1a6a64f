# The default playbook: prepares the hosts, then installs the cluster and its applications.
- import_playbook: prepare.yaml
- import_playbook: k3s.yaml
- import_playbook: apps.yaml

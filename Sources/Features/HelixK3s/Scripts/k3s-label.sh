# `helix_label_k3s FILE` gives a k3s binary the SELinux label that k3s install.sh sets in `setup_selinux`.
#
# With another label, k3s runs in the wrong domain and new pods fail. Without the policy, the type may be unknown. That
# is no error here: the preflight checks report the missing policy, and a running node must remain upgradable.
helix_label_k3s() {
  selinuxenabled 2>/dev/null || return 0
  chcon -u system_u -r object_r -t container_runtime_exec_t "$1" || [ ! -f /usr/share/selinux/packages/k3s.pp ]
}

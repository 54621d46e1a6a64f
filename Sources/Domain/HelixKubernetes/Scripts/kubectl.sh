# Shell functions that run the kubectl of k3s.
#
# Every kubectl call sets NO_PROXY. Go bypasses a proxy only for loopback addresses, but with `bind-address` the
# kubeconfig has the node's address, and sudo passes on the proxy of /etc/environment.

. without-debug.sh

# `helix_kubectl_within SECONDS ARGUMENT…` runs kubectl with a time limit, through its link where the host has one.
#
# k3s-upgrade fails when a second command line has "k3s " and then "server" or "agent" (k3s-io/k3s-upgrade
# scripts/upgrade.sh, `get_k3s_process_info`), as a node's name may.
helix_kubectl_within() {
  helix_within=$1
  shift
  # shellcheck disable=SC3013  # dash and BusyBox have -ef.
  if [ /usr/local/bin/kubectl -ef /usr/local/bin/k3s ]
  then set -- NO_PROXY='*' /usr/local/bin/kubectl "$@"
  else set -- NO_PROXY='*' /usr/local/bin/k3s kubectl "$@"; fi
  helix_without_debug timeout "$helix_within" env "$@" && return
  # `timeout` prints nothing, and exits with 124, or 143 with BusyBox.
  # shellcheck disable=SC2154  # helix_without_debug sets helix_exit.
  case $helix_exit in 124 | 143) echo "kubectl timed out after $helix_within s" >&2 ;; esac
  return "$helix_exit"
}

# `helix_kubectl ARGUMENT…` runs the kubectl of a server, with a time limit for an API that hangs.
helix_kubectl() { helix_kubectl_within 60 --request-timeout=20s "$@"; }

# `helix_served` succeeds if the server runs.
helix_served() { [ -x /usr/local/bin/k3s ] && systemctl is-active --quiet k3s.service; }

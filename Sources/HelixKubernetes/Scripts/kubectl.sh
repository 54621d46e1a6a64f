# `helix_kubectl ARGUMENT…` runs the kubectl of a server, with a time limit for an API that hangs.
#
# It prefers the link, for the reason that `Kubectl.command` gives.
# shellcheck disable=SC2046,SC3013  # The command may be two words; dash and BusyBox have -ef.
helix_kubectl() { timeout 60 $([ /usr/local/bin/kubectl -ef /usr/local/bin/k3s ] && echo /usr/local/bin/kubectl || echo /usr/local/bin/k3s kubectl) --request-timeout=20s "$@"; }

# `helix_served` succeeds if the server runs.
helix_served() { [ -x /usr/local/bin/k3s ] && systemctl is-active --quiet k3s.service; }

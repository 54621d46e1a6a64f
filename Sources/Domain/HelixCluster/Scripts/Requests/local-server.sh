# `helix_find_server` sets `helix_url` to this host's own server, with the address and port that k3s listens on.
#
# The kubeconfig has the `bind-address`, if there is one. Before v1.29.6, k3s then does not listen on loopback (k3s
# pkg/cluster/https.go). A wildcard address includes loopback, which is always in the certificate.
helix_find_server() {
  helix_name=
  [ ! -r /etc/rancher/k3s/k3s.yaml ] ||
    while read -r helix_name helix_url && [ "$helix_name" != server: ]; do :; done </etc/rancher/k3s/k3s.yaml
  [ "$helix_name" = server: ] || helix_url=
  case $helix_url in
  '') helix_url=https://127.0.0.1:6443 ;;
  https://0.0.0.0:* | 'https://[::]:'*) helix_url=https://127.0.0.1:${helix_url##*:} ;;
  esac
}

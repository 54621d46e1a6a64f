# `helix_local_server` prints the URL of this host's own server, with the address and port that k3s listens on.
helix_local_server() {
  sed -n 's/^ *server: *//p' /etc/rancher/k3s/k3s.yaml 2>/dev/null | head -n 1 | grep . || echo https://127.0.0.1:6443
}

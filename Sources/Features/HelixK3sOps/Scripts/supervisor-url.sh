# Points `k3s secrets-encrypt` and `k3s certificate rotate-ca` at the port of this host's server.
#
# They default to port 6443 whatever `https-listen-port` is (k3s pkg/cli/cmds/secrets_encrypt.go and certs.go). The server
# also listens on loopback if it has a `bind-address` (pkg/cluster/https.go), and no proxy applies there.

. local-server.sh

helix_find_server
export K3S_URL="https://127.0.0.1:${helix_url##*:}"

# Points `k3s secrets-encrypt` and `k3s certificate rotate-ca` at this host's server, without a proxy.
#
# They default to 127.0.0.1:6443 whatever `bind-address` and `https-listen-port` are (k3s
# pkg/cli/cmds/secrets_encrypt.go and certs.go).

. local-server.sh

helix_find_server
export K3S_URL="$helix_url" NO_PROXY='*'

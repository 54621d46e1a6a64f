# Changes the token of the cluster to the one on stdin. Prints the response of k3s.
#
# It sends the request of `k3s token rotate`, because that command would show the token in the process list (k3s
# pkg/cli/token/token.go, `Rotate`; pkg/server/token.go, `tokenRequestHandler`).

. atomic-write.sh
. etcd-api.sh
. local-server.sh
. token-in-etcd.sh
. token-key.sh

set -eu
new=$(cat)
key=$(printf '%s' "$new" | helix_snapshot_key)
quoted() { printf '%s' "$1" | sed 's/[\\"]/\\&/g'; }
# An interrupted run may have changed it already.
if [ "$(helix_token_in_etcd)" != "$key" ]; then
  command -v curl >/dev/null || { echo 'curl is not installed; install it on this host' >&2; exit 1; }
  helix_read_token "$helix_data/server/token"
  helix_find_server
  # `helix_request` cannot send a PUT, and would put both tokens into arguments.
  curl -fgsS --noproxy '*' -m 60 --cacert "$helix_data/server/tls/server-ca.crt" -X PUT -K - \
    "$helix_url/v1-k3s/token" <<END
user = "server:$(quoted "$helix_rest")"
data = "$(quoted "{\"newToken\":\"$(quoted "$new")\"}")"
END
fi
# This file identifies the current token while etcd is unreachable.
helix_write_atomically /var/lib/helix-infra/k3s-tokens.key "$key"

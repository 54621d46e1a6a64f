#!/bin/sh
# The health check that keepalived runs on each server. While it fails, the server does not hold the virtual IP.
#
# It fails if k3s is not running, or if the API is not ready while that of a peer is. If no server is ready, or the
# credentials work nowhere, every server that runs k3s passes, so one of them keeps the address.
#
# A server without k3s fails even if all do: without `node-ip`, a starting k3s takes an address of the default route's
# interface, which must not be the virtual IP (k3s pkg/util/net.go, `GetHostnameAndIPs`).

# The API's port, and the directory of k3s's admin certificate. k3s renews the files in place, so each run reads them.
port=${port?}
tls=${tls?}
# The other servers, each with its port.
set -- "$@"

# The server's certificate is not verified: it may lack the peer's address, and the request contains no secret.
request() { curl --disable --noproxy '*' --globoff --silent --insecure --max-time 1 --output /dev/null "$@"; }

# k3s returns 401 without credentials, and 503 until its API server runs (k3s pkg/server/handlers/router.go).
is_ready() { request --fail --cert "$tls/client-admin.crt" --key "$tls/client-admin.key" "https://$1/readyz"; }

is_ready "127.0.0.1:$port"
# curl(1): 22 is an HTTP error and 28 a timeout, so k3s listens. Other errors may come from the certificate.
case $? in
0) exit 0 ;;
22 | 28) ;;
*) request "https://127.0.0.1:$port/version" || exit 1 ;;
esac

ready_peers=$(for peer; do { is_ready "$peer" && echo "$peer"; } & done)
[ -n "$ready_peers" ] || exit 0

# An etcd leader election may have ended since the first request. The API server repeats its last etcd result for up to
# a second (k8s.io/apiserver pkg/storage/storagebackend/factory/etcd3.go, `newETCD3Check`).
sleep 1
is_ready "127.0.0.1:$port"

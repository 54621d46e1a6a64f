. local-server.sh

# `helix_admin_request URL…` prints the responses of the local API, which `helix_find_server` locates. It reads
# `helix_data`, and fails on a host without curl.
#
# curl needs a tenth of kubectl's CPU time. Both use the same address and certificates (k3s pkg/server/server.go,
# `writeKubeConfig`).
# shellcheck disable=SC2154
helix_admin_request() {
  helix_tls=$helix_data/server/tls
  [ -s "$helix_tls/client-admin.key" ] &&
    curl -q -fgs --fail-early --noproxy '*' -m 3 --cacert "$helix_tls/server-ca.crt" \
      --cert "$helix_tls/client-admin.crt" --key "$helix_tls/client-admin.key" "$@"
}

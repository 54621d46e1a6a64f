# Reads a namespace through the endpoint with this server's admin certificate, and prints `served` or `failed`. It
# prints nothing if the server has no certificate.
#
# A GET without `resourceVersion` is read from the datastore; /version and /cacerts also respond without it.

# The endpoint's URL, and the directory of the certificate.
helix_url=${helix_url?}
helix_tls=${helix_tls?}

. kubectl.sh

helix_path=/api/v1/namespaces/kube-system
helix_crt=$helix_tls/client-admin.crt helix_key=$helix_tls/client-admin.key

# curl starts much faster than kubectl. Another fact compares the endpoint's CA with the cluster's.
helix_read() {
  if command -v curl; then
    curl --disable --noproxy '*' --globoff --silent --fail --insecure --max-time 4 \
      --cert "$helix_crt" --key "$helix_key" "$helix_url$helix_path"
  else
    helix_kubectl_within 15 --kubeconfig=/dev/null --server="$helix_url" --insecure-skip-tls-verify \
      --client-certificate="$helix_crt" --client-key="$helix_key" --request-timeout=4s get --raw "$helix_path"
  fi
}

if [ -s "$helix_crt" ]; then
  if helix_read >/dev/null 2>&1; then echo served; else echo failed; fi
fi

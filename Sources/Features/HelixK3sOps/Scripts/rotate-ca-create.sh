# Creates new certificate authorities in server/rotate-ca. Prints only errors.
#
# Each authority gets a new root that is self-signed, is cross-signed by the old authority, and signs the new one.
# `k3s certificate rotate-ca` requires this (k3s pkg/server/handlers/cert.go, `validateBootstrap`). The keys of the
# roots are deleted, because the next rotation creates new roots.

. data-dir.sh
. ca-hash.sh

command -v openssl >/dev/null || { echo 'openssl is not installed; install it on this host' >&2; exit 1; }
umask 077
# The script of a killed run may still be running.
exec 8<"$helix_data/server"
flock 8

# The authorities of an interrupted run are reused, unless they are already the current ones. Version 0.1 did not
# sync them, so a power loss may have emptied them.
if [ ! -e "$helix_data/server/rotate-ca/whole" ] || [ -n "$(find "$helix_data/server/rotate-ca/tls" -type f -size 0)" ] ||
  [ "$(helix_ca_hash <"$helix_data/server/rotate-ca/tls/server-ca.crt")" = "$(helix_ca_hash <"$helix_data/server/tls/server-ca.crt")" ]
then
  rm -rf "$helix_data/server/rotate-ca"
  mkdir -p "$helix_data/server/rotate-ca/tls/etcd"
  cd "$helix_data/server/rotate-ca" || exit
  cat >root.ext <<'end'
basicConstraints = critical, CA:true
keyUsage = critical, digitalSignature, keyEncipherment, keyCertSign
subjectKeyIdentifier = hash
end
  { cat root.ext; echo 'authorityKeyIdentifier = keyid:always'; } >signed.ext
  now=$(date +%s)
  # `request FILE NAME` creates a key and a certificate signing request.
  request() {
    openssl ecparam -name prime256v1 -genkey -noout -out "$1.key"
    openssl req -new -key "$1.key" -subj "/CN=$2@$now" -out "$1.csr"
  }
  # `sign FILE EXTENSIONS ARGUMENT…` prints the certificate for a request.
  sign() {
    file=$1 extensions=$2
    shift 2
    openssl x509 -req -in "$file.csr" -days 3650 -sha256 -set_serial "0x$(openssl rand -hex 16)" \
      -extfile "$extensions" "$@" 2>errors || { cat errors >&2; exit 1; }
  }
  for name in server-ca client-ca request-header-ca etcd/server-ca etcd/peer-ca; do
    old=$helix_data/server/tls/$name
    title=$(echo "k3s-$name" | tr / -)
    request root "$title-root"
    sign root root.ext -signkey root.key >root.crt
    request "tls/$name" "$title"
    {
      sign "tls/$name" signed.ext -CA root.crt -CAkey root.key
      # OpenSSL uses the first issuer that matches. This one completes the chain for clients that trust only
      # the old root.
      sign root signed.ext -CA "$old.crt" -CAkey "$old.key"
      cat root.crt "$old.crt"
    } >"tls/$name.crt"
    openssl verify -CAfile "$old.crt" -partial_chain -untrusted "tls/$name.crt" "tls/$name.crt" >/dev/null
    rm -f root.key root.csr root.crt "tls/$name.csr"
  done
  rm -f root.ext signed.ext errors
  find tls -exec sync {} + 2>/dev/null || sync
  : >whole
  sync whole . .. 2>/dev/null || sync
fi

# k3s uses the newer of two files.
find "$helix_data/server/rotate-ca/tls" -type f -exec touch {} +

# The text of root-certificate.awk.
helix_find_root=${helix_find_root?}

# `helix_ca_hash` reads a CA bundle and prints the hash that k3s puts into its tokens. For a single certificate it
# hashes the bytes; for a chain, the DER form of the first certificate's self-signed root (k3s
# pkg/clientaccess/token.go, `hashCA`).
helix_certificate() {
  awk -v number="$1" '/-BEGIN CERT/ { found++; next } /-END CERT/ { next } found == number'
}
helix_ca_hash() {
  helix_pem=$(cat; printf .)
  helix_pem=${helix_pem%.}
  case $helix_pem in
  *'-BEGIN CERTIFICATE-'*'-BEGIN CERTIFICATE-'*) ;;
  *'-BEGIN CERTIFICATE-'*) printf '%s' "$helix_pem" | sha256sum | cut -c1-64; return ;;
  *) return 1 ;;
  esac
  helix_root=$(
    helix_number=1
    while helix_body=$(printf '%s' "$helix_pem" | helix_certificate $helix_number); [ -n "$helix_body" ]; do
      echo "$helix_body" | base64 -d | od -An -v -tx1 | tr -d ' \n'
      echo
      helix_number=$((helix_number + 1))
    done | awk "$helix_find_root")
  if [ -n "$helix_root" ]; then printf '%s' "$helix_pem" | helix_certificate "$helix_root" | base64 -d
  else printf '%s' "$helix_pem"; fi | sha256sum | cut -c1-64
}

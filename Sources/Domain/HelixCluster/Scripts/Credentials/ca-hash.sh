helix_find_root=$(cat root-certificate.awk)

# `helix_ca_hash` reads a CA bundle and prints the hash that k3s puts into its tokens. For a single certificate it
# hashes the bytes; for a chain, the DER form of the first certificate's self-signed root (k3s
# pkg/clientaccess/token.go, `hashCA`).
helix_certificate() {
  awk -v number="$1" '/-BEGIN CERT/ { found++; next } /-END CERT/ { next } found == number'
}
helix_ca_hash() { helix_read_ca && echo "$helix_ca_sum"; }

# `helix_read_ca` leaves that hash in `helix_ca_sum`, and `helix_hash_ca TEXT` does so for a bundle in a variable.
helix_read_ca() {
  helix_pem='' helix_pem_line=''
  while IFS= read -r helix_pem_line; do helix_pem="$helix_pem$helix_pem_line
"; done
  helix_hash_ca "$helix_pem$helix_pem_line"
}
helix_hash_ca() {
  helix_pem=$1 helix_ca_sum=
  case $1 in
  *'-BEGIN CERTIFICATE-'*'-BEGIN CERTIFICATE-'*) helix_ca_sum=$(helix_hash_chain) ;;
  # A here-document saves two processes, but ends with a line break, and fails in bash if the disk is full.
  *'-BEGIN CERTIFICATE-'*'
') helix_ca_sum=$(sha256sum <<END
${1%?}
END
    ) || : ;;
  *'-BEGIN CERTIFICATE-'*) ;;
  *) return 1 ;;
  esac
  helix_ca_sum=${helix_ca_sum:-$(printf '%s' "$1" | sha256sum)}
  helix_ca_sum=${helix_ca_sum%% *}
}
helix_hash_chain() {
  helix_root=$(
    helix_number=1
    while helix_body=$(printf '%s' "$helix_pem" | helix_certificate $helix_number); [ -n "$helix_body" ]; do
      echo "$helix_body" | base64 -d | od -An -v -tx1 | tr -d ' \n'
      echo
      helix_number=$((helix_number + 1))
    done | awk "$helix_find_root")
  if [ -n "$helix_root" ]; then printf '%s' "$helix_pem" | helix_certificate "$helix_root" | base64 -d
  else printf '%s' "$helix_pem"; fi | sha256sum
}

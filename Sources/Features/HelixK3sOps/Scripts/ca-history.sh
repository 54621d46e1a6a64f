# Shell functions for the list of the cluster's CA hashes. Its last line is the current CA, or the next one.

# `helix_record_ca HASH` makes the hash the last line.
helix_record_ca() {
  [ "$(tail -n 1 /var/lib/helix-infra/k3s-authorities 2>/dev/null)" = "$1" ] || echo "$1" >>/var/lib/helix-infra/k3s-authorities || return
  sync /var/lib/helix-infra/k3s-authorities /var/lib/helix-infra 2>/dev/null || sync
}

# `helix_record_restored_ca HASH` makes the CA of a snapshot the current one again, if the CA was ever rotated.
helix_record_restored_ca() {
  [ ! -s /var/lib/helix-infra/k3s-authorities ] || helix_record_ca "$1"
}

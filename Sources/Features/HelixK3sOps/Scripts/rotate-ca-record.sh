# Records the hash of this server's CA, and then the hash of the new CA from stdin. Prints nothing.

. data-dir.sh
. ca-hash.sh
. ca-history.sh

read -r new
mkdir -p /var/lib/helix-infra
old=$(helix_ca_hash <"$helix_data/server/tls/server-ca.crt")
# An interrupted run may have recorded both.
grep -qsx "$old" /var/lib/helix-infra/k3s-authorities || helix_record_ca "$old"
helix_record_ca "$new"

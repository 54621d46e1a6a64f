# Prints `has-data` if a directory contains the data of a node, then its free space, and `end`.

helix_declared=${helix_declared?}

. machine-resources.sh

for helix_file in server/db/etcd/member server/db/state.db server/tls/server-ca.crt agent/server-ca.crt; do
  [ ! -e "$helix_declared/$helix_file" ] || echo has-data
done
helix_resources_for "$helix_declared"
echo end

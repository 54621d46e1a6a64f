# The health checks of a server, in addition to those of node-health.sh.

. data-dir.sh
. http.sh
. node-health.sh

helix_has_etcd() { [ -d "$helix_data/server/db/etcd/member" ]; }

helix_etcd_is_healthy() { helix_http 127.0.0.1 2381 /health | grep -q '"health": *"true"'; }

# A server with SQLite has no etcd.
helix_datastore_is_healthy() { ! helix_has_etcd || helix_etcd_is_healthy; }

# `helix_server_is_ready NODE HAS_NETWORK VERSION` also requires a server with etcd to be a voting member.
helix_server_is_ready() { helix_node_is_ready "$@" && { [ "$helix_voter" = voter=True ] || ! helix_has_etcd; }; }

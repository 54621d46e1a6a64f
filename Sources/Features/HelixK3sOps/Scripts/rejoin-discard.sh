# Stops k3s on a server and moves its etcd data aside. The containers keep running.
#
# The service is disabled first: after a reboot, a server without data could create a second cluster if its config has
# no join address yet.

. data-dir.sh

set -e
systemctl disable --quiet k3s.service
systemctl stop k3s.service
etcd=$helix_data/server/db/etcd
[ ! -d "$etcd" ] || mv "$etcd" "$etcd-before-rejoin-$(date +%s)"

# Restores a snapshot of the SQLite datastore, and starts k3s again if it was running, also after a failure.

snapshot=${snapshot?}
# The start of the path under which the replaced data is saved.
prefix=${prefix?}

. data-dir.sh
. sqlite.sh

# A stopped k3s must not start unless the restore succeeds: its data may be missing, or from a newer version.
if systemctl is-active --quiet k3s.service; then helix_start_k3s_on_exit; fi
replaced=$(helix_sqlite_restore "$snapshot" "$prefix")
[ -z "$replaced" ] || echo "the replaced data is in $replaced"

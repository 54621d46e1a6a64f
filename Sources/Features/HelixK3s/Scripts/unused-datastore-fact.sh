# Prints `unused` only if a server's datastore is readable and has never held a workload.
#
# etcd and SQLite store their keys as plain text. A controller manager that stays up creates the default
# ServiceAccount, and no pod can exist without one.
database=${database?}

# The name of a bucket in every etcd database, or of the table in SQLite.
grep -qsa -e authRoles "$database/etcd/member/snap/db" || grep -qsa kine "$database"/state.db* || exit 0
# Snapshots may be compressed, so any snapshot counts as use.
[ -z "$(ls -A "$database/snapshots" 2>/dev/null)" ] || exit 0
# Only status 1 means that every file was read, and none matched. The keys may have any prefix.
grep -Rqa -e /serviceaccounts/default/default -e /pods/ "$database"
[ $? != 1 ] || echo unused

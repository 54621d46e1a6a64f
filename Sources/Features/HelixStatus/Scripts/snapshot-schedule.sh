# Prints `saved TIME` for the newest snapshot on the server's disk, `member-since TIME` for the creation of its etcd
# member, and `schedule CRON` and `disabled` if those settings are in effect. The last line is `asked`.

. data-dir.sh

helix_selected_keys='etcd-disable-snapshots=flag etcd-snapshot-dir=text etcd-snapshot-schedule-cron=text'
helix_found=$(helix_settings "$(helix_k3s_service server)")
helix_value() { printf '%s\n' "$helix_found" | awk -F '\t' -v key="$1" '$2 == key { print $4 }'; }

[ -z "$(helix_value etcd-disable-snapshots)" ] || echo disabled
helix_value etcd-snapshot-schedule-cron | sed 's/^/schedule /'
# k3s writes this file when it creates or resets the member (k3s pkg/etcd/etcd.go, `setName`).
stat -c 'member-since %Y' "$helix_data/server/db/etcd/name" 2>/dev/null

# As in k3s, the time comes from the name (pkg/etcd/snapshot.go, `listLocalSnapshots`), which a copy preserves. A time
# in the future, from a wrong clock, would hide every later snapshot. The directory may be on a hung network mount.
helix_directory=$(helix_value etcd-snapshot-dir)
helix_directory=${helix_directory:-$helix_data/server/db/snapshots}
helix_names=$(LC_ALL=C timeout 10 ls "$helix_directory/" 2>&1) ||
  case $helix_names in *'No such file or directory'*) ;; *) exit 0 ;; esac
printf '%s\n' "$helix_names" | sed -nE 's/.*-([0-9]{10})(\.zip|\.sqlite\.tar)?$/\1/p' | sort -rn |
  awk -v now="$(date +%s)" '$1 <= now + 60 && !found++ { print "saved", $1 }'
echo asked

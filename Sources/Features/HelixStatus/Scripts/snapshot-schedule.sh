# Prints `saved TIME` for the newest snapshot on the server's disk, `member-since TIME` for the creation of its etcd
# member, and `schedule CRON`, `disabled` and `s3 KEY VALUE` if those settings are in effect. The last line is `asked`.

. data-dir.sh

helix_selected_keys='etcd-disable-snapshots=flag etcd-snapshot-dir=text etcd-snapshot-schedule-cron=text'
helix_selected_keys="$helix_selected_keys etcd-s3=text etcd-s3-bucket=text etcd-s3-config-secret=text etcd-s3-endpoint=text"
helix_directory=$helix_data/server/db/snapshots
while IFS='	' read -r _ helix_key _ helix_value; do
  case $helix_key in
  etcd-disable-snapshots) echo disabled ;;
  etcd-snapshot-schedule-cron) printf 'schedule %s\n' "$helix_value" ;;
  etcd-s3*) printf 's3 %s %s\n' "$helix_key" "$helix_value" ;;
  etcd-snapshot-dir) helix_directory=$helix_value ;;
  esac
done <<END
$(helix_settings "$(helix_k3s_service server)")
END
# k3s writes this file when it creates or resets the member (k3s pkg/etcd/etcd.go, `setName`).
stat -c 'member-since %Y' "$helix_data/server/db/etcd/name" 2>/dev/null

# As in k3s, the time comes from the name (pkg/etcd/snapshot.go, `listLocalSnapshots`), which a copy preserves. A time
# in the future, from a wrong clock, would hide every later snapshot. The directory may be on a hung network mount.
helix_names=$(LC_ALL=C timeout 10 ls "$helix_directory/" 2>&1) ||
  case $helix_names in *'No such file or directory'*) ;; *) exit 0 ;; esac
printf '%s\n' "$helix_names" | awk -F - -v now="$(date +%s)" '
  { time = $NF; sub(/[.](zip|sqlite[.]tar)$/, "", time) }
  NF > 1 && time ~ /^[0-9]+$/ && length(time) == 10 && time + 0 <= now + 60 && time + 0 > saved + 0 { saved = time }
  END { if (saved) print "saved", saved }'
echo asked

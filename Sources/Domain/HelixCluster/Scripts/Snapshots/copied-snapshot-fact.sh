# Prints `saved TIME` for the newest snapshot in S3 that the current token opens, `failed TIME ERROR` for the newest
# failed upload, and `unread` if the API does not return the list.

. data-dir.sh
. s3-snapshots.sh
. token-key.sh

helix_served || exit 0
helix_key=$(helix_snapshot_key <"$helix_data/server/token" 2>/dev/null)
helix_rows=$(helix_s3_snapshots 2>/dev/null) || echo unread
helix_time=$(printf '%s\n' "$helix_rows" |
  awk -v key=".$helix_key" '$1 == "true" && ($3 "" == key || $3 == ".") { print $2 }' | tail -n 1)
[ -z "$helix_time" ] || echo "saved $(date -d "$helix_time" +%s)"
printf '%s\n' "$helix_rows" | grep '^false ' | tail -n 1 | while read -r _ helix_time _ _ _ helix_error; do
  printf 'failed %s %s\n' "$(date -d "$helix_time" +%s)" "$helix_error"
done

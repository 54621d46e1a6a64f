. etcd-api.sh

# `helix_full_members` prints the IDs of the members with a NOSPACE alarm, and fails if etcd does not list its alarms.
helix_full_members() {
  alarms=$(helix_etcd_api maintenance/alarm '{"action":"GET"}') || return
  printf '%s' "$alarms" | helix_fields memberID alarm | sed -n 's/ NOSPACE$//p'
}

# Defragments the local etcd member, and verifies that its database shrank and that the alarms are cleared.
# Prints only errors.

# Whether all other members are defragmented already.
is_last=${is_last?}

. etcd-members.sh
. etcd-alarms.sh

fail() { printf '%s\n' "$@" >&2; exit 1; }
fail_in_k3s() { fail "$1" 'helix-cause: k3s-log'; }
size() {
  helix_http 127.0.0.1 2381 /metrics |
    awk -v name="etcd_mvcc_db_total_size_in_$1" '$1 == name { printf "%.0f\n", $2 }' | grep . ||
    fail_in_k3s 'etcd did not report the size of its database'
}

helix_members || fail_in_k3s 'cannot list the etcd members'
before=$(size bytes)
used=$(size use_in_bytes)
helix_etcd_api maintenance/defragment '{}' 600 >/dev/null ||
  fail_in_k3s 'failed to defragment the etcd database'
after=$(size bytes)
# New writes can immediately consume a small gain.
if [ $((before - used)) -gt $((before / 4 + 1048576)) ] && [ "$after" -ge "$before" ]; then
  fail_in_k3s "the etcd database did not shrink: $after bytes, of which $used were in use"
fi

# No member accepts writes while any member has this alarm.
for member in $(helix_full_members); do
  helix_etcd_api maintenance/alarm \
    "{\"action\":\"DEACTIVATE\",\"memberID\":\"$member\",\"alarm\":\"NOSPACE\"}" >/dev/null || true
done
remaining=$(helix_full_members) || fail_in_k3s 'cannot list the etcd alarms'
# A member that is still over its quota raises its alarm again at the next write (etcd server/etcdserver/apply),
# so only the last step can require that no member has one.
if $is_last; then cleared='[0-9]*'; else cleared=$own; fi
if [ -n "$remaining" ] && printf '%s\n' "$remaining" | grep -qx "$cleared"; then
  fail 'etcd still has a NOSPACE alarm; if its data exceeds the quota, raise quota-backend-bytes in etcd-arg'
fi

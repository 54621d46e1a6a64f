. etcd-api.sh

# `helix_members` sets `members` to lines of `ID NAME IS-LEARNER`, and `own` to the ID of the local member.
#
# It fails if etcd does not respond, or if the response does not list the local member.
helix_members() {
  members=$(helix_etcd_api cluster/member/list '{}') || return
  own=$(printf '%s' "$members" | helix_fields member_id)
  members=$(printf '%s' "$members" | helix_fields ID name isLearner)
  [ -n "$own" ] && printf '%s\n' "$members" | grep -q "^$own "
}

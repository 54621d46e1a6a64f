. etcd-members.sh
. http.sh

# `helix_transfer_leadership` transfers etcd's leadership to another voting member, if this server has it. A failed
# transfer is only a warning.
# shellcheck disable=SC2154  # helix_members sets members and own.
helix_transfer_leadership() (
  # Remains if the server is still the leader; `EtcdLeadership.electionWait` reads it.
  leader_mark=/run/helix-infra-etcd-leader
  leads() { helix_http 127.0.0.1 2381 /metrics | grep -q '^etcd_server_is_leader 1'; }
  rm -f "$leader_mark"
  if leads; then
    if helix_members; then
      for member in $(printf '%s\n' "$members" | sed "/^$own /d; / true\$/d; s/ .*//"); do
        : >"$leader_mark"
        helix_etcd_api maintenance/transfer-leadership "{\"targetID\":\"$member\"}" >/dev/null || true
        leads || { rm -f "$leader_mark"; break; }
      done
    else : >"$leader_mark"; fi
    [ ! -e "$leader_mark" ] || echo 'etcd did not transfer leadership; stopping this server causes an election' >&2
  fi
)

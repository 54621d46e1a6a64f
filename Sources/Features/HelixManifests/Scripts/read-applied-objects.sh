# Functions that print the record of applied objects; see `AppliedObjects`.

. object-ownership.sh
. batch-ownership.sh
. volume-list.sh

# `helix_contents KEY APIVERSION KIND NAMESPACE NAME` prints the `content` lines of a namespace.
helix_contents() {
  [ "$2 $3" = "v1 Namespace" ] || return 0
  helix_names=$(helix_kubectl -n "$5" get statefulsets,deployments,daemonsets,cronjobs,secrets -o name) || return
  # A cluster without the Helm controller may not have this type.
  helix_charts=$(helix_kubectl -n "$5" get helmcharts.helm.cattle.io -o name 2>/dev/null) || helix_charts=
  printf '%s\n' "$helix_charts" "$helix_names" | awk -v key="$1" 'NF { print "content", key, $1 }'
}

# `helix_print_applied ENTRIES KEYS` prints `entry KEY VALUE`, and `stale KEY OWNERSHIP` for each object that is not
# among the space-separated keys of the objects in the files.
#
# `content KEY TYPE/NAME` and the output of `helix_list_volumes` show what a deletion would also affect. Without that
# output, there is the line `volumes-unlisted`.
helix_print_applied() {
  printf '%s\n' "$1" | sed -n 's/^./entry &/p'
  helix_stale=$(printf '%s\n' "$2" "$1" | awk '
    NR == 1 { for (key = 1; key <= NF; key++) wanted[$key]; next }
    NF && !($1 in wanted)')
  [ -n "$helix_stale" ] || return 0
  helix_ownerships "$helix_stale" | while read -r helix_owner helix_key helix_value; do
    # shellcheck disable=SC2086  # The value is four words.
    set -- $helix_value
    [ "$helix_owner" != unknown ] || helix_owner=$(helix_ownership "$@")
    if [ "$helix_owner" = ours ]; then
      helix_contents "$helix_key" "$@" || helix_owner=unknown
      [ -n "${helix_listed:-}" ] || helix_list_volumes || echo volumes-unlisted
      helix_listed=true
    fi
    echo "stale $helix_key $helix_owner"
  done
}

# Functions that print the record of applied objects; see `AppliedObjects`.

. object-ownership.sh
. volume-list.sh

# `helix_contents KEY APIVERSION KIND NAMESPACE NAME` prints the `content` lines of a namespace.
helix_contents() {
  [ "$2 $3" = "v1 Namespace" ] || return 0
  helix_names=$(helix_kubectl -n "$5" get statefulsets,deployments,daemonsets,cronjobs,secrets -o name) || return
  # A cluster without the Helm controller may not have this type.
  helix_charts=$(helix_kubectl -n "$5" get helmcharts.helm.cattle.io -o name 2>/dev/null) || helix_charts=
  printf '%s\n' "$helix_charts" "$helix_names" | awk -v key="$1" 'NF { print "content", key, $1 }'
}

# `helix_ownerships ENTRIES` prints each entry after its object's ownership, using one kubectl call.
#
# An object is `unknown` if the call fails without returning it, or if it returns only another object with its
# name: kubectl corrects the namespace if the record has the wrong scope for the kind. An object without a namespace
# has an additional line with `global:`, followed for a CRD by the kind that it defines.
helix_ownerships() {
  helix_path='{.apiVersion} {.kind} {.metadata.name} /{.metadata.namespace}'
  helix_path=$helix_path' global:{.spec.names.kind}{range .metadata.managedFields[*]} {.manager}/{.operation}{end}'
  helix_missing=gone
  helix_owners=$(printf '%s\n' "$1" | while read -r _ helix_value; do
    # shellcheck disable=SC2086  # The value is four words.
    helix_stub $helix_value
  done | helix_kubectl get --ignore-not-found --show-managed-fields \
    -o jsonpath="{range .items[*]}$helix_path{\"\\n\"}{end}" -f -) || helix_missing=unknown
  printf '%s\n' "$helix_owners" entries "$1" | awk -v missing="$helix_missing" '
    $0 == "entries" { entries = 1; next }
    !entries { named[$3]; rows[$1, $2, $3, $4] = $0 " "; next }
    split(rows[$2, $3, $5, "/"], cell) { print cell[5], $0 }
    { row = rows[$2, $3, $5, "/" ($4 == "-" ? "" : $4)] }
    { print (row ~ " helix-infra/Apply " ? "ours" : row ? "others" : ($5 in named) ? "unknown" : missing), $0 }'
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

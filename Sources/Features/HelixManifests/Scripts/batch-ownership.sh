# Functions for many objects in the record of applied objects. Each line of ENTRIES has a word that identifies the
# entry, and then the arguments of `helix_stub`.

. kubectl.sh
. object-ownership.sh

# `helix_stubs_of ENTRIES` prints the JSON that identifies each object to kubectl.
helix_stubs_of() {
  printf '%s\n' "$1" | while read -r _ helix_stub_version helix_stub_kind helix_stub_namespace helix_stub_name; do
    helix_stub "$helix_stub_version" "$helix_stub_kind" "$helix_stub_namespace" "$helix_stub_name"
  done
}

# `helix_ownerships ENTRIES` prints each entry after its object's ownership, using one kubectl call.
#
# An object is `unknown` if the call fails without returning it, or if it returns only another object with its kind
# and name: kubectl corrects the namespace if the record has the wrong scope for the kind. An object without a namespace
# has an additional line with `global:`, followed for a CRD by the kind that it defines.
helix_ownerships() {
  helix_path='{.apiVersion} {.kind} {.metadata.name} /{.metadata.namespace}'
  helix_path=$helix_path' global:{.spec.names.kind}{range .metadata.managedFields[*]} {.manager}/{.operation}{end}'
  helix_missing=gone
  helix_owners=$(helix_stubs_of "$1" | helix_kubectl get --ignore-not-found --show-managed-fields \
    -o jsonpath="{range .items[*]}$helix_path{\"\\n\"}{end}" -f -) || helix_missing=unknown
  printf '%s\n' "$helix_owners" entries "$1" | awk -v missing="$helix_missing" '
    $0 == "entries" { entries = 1; next }
    !entries { named[$2, $3]; rows[$1, $2, $3, $4] = $0 " "; next }
    split(rows[$2, $3, $5, "/"], cell) { print cell[5], $0 }
    { row = rows[$2, $3, $5, "/" ($4 == "-" ? "" : $4)] }
    { print (row ~ " helix-infra/Apply " ? "ours" : row ? "others" : (($3, $5) in named) ? "unknown" : missing), $0 }'
}

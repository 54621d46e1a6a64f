# Functions for an object in the record of applied objects. Both take APIVERSION KIND NAMESPACE NAME; the
# namespace of a cluster-scoped object is `-`.

. kubectl.sh

# Prints the JSON that identifies the object to kubectl.
helix_stub() {
  helix_place=
  [ "$3" = - ] || helix_place=",\"namespace\":\"$3\""
  printf '{"apiVersion":"%s","kind":"%s","metadata":{"name":"%s"%s}}\n' "$1" "$2" "$4" "$helix_place"
}

# Prints `ours`, `others` or `gone`, and fails if kubectl fails.
helix_read_ownership() {
  helix_owners=$(helix_stub "$@" | helix_kubectl get --ignore-not-found --show-managed-fields \
    -o jsonpath='{.items[0].metadata.uid}{range .items[0].metadata.managedFields[*]} {.manager}/{.operation}{end}' \
    -f -) || return
  case "$helix_owners " in
  " ") echo gone ;;
  *" helix-infra/Apply "*) echo ours ;;
  *) echo others ;;
  esac
}

# Prints `ours`, `others`, `gone` or `unknown`.
helix_ownership() {
  { helix_errors=$(helix_read_ownership "$@" 2>&1 >&3); } 3>&1 && return
  case $helix_errors in
  *"no matches for kind"* | *"doesn't have a resource type"*) echo gone ;;
  *) echo unknown ;;
  esac
}

# Removes the managed fields entry of helix-infra from an object, if both exist. No value changes.
#
# Entries are addressed by index, and other writers reorder them: hence the test operation and the retries.

# The namespace, which kubectl ignores for a cluster-scoped object.
namespace=${namespace?}
# TYPE/NAME. It has no API version, because the new manager may have removed the one that helix-infra applied.
object=${object?}

. kubectl.sh # from the caller

# The only entry is replaced by one that owns an unused annotation. If an object has no entry, the next apply assigns
# all its fields to `before-first-apply` (kubernetes/apimachinery pkg/util/managedfields/internal/skipnonapplied.go).
helix_placeholder='{"f:metadata":{"f:annotations":{"f:helix.infra/handed-over":{}}}}'

# Prints MANAGER/OPERATION for each entry, or nothing if the object or its type does not exist.
helix_read_entries() {
  { helix_errors=$(helix_kubectl -n "$namespace" get "$object" --ignore-not-found --show-managed-fields \
    -o jsonpath='{range .metadata.managedFields[*]}{.manager}/{.operation}{"\n"}{end}' 2>&1 >&3); } 3>&1 && return
  case $helix_errors in *"doesn't have a resource type"*) return 0 ;; esac
  printf '%s\n' "$helix_errors" >&2
  return 1
}

for _ in 1 2 3 4 5 6; do
  helix_entries=$(helix_read_entries) || exit 1
  helix_patch=$(printf '%s\n' "$helix_entries" | awk -v placeholder="$helix_placeholder" '
    function operation(name, key, value) {
      return "{\"op\":\"" name "\",\"path\":\"" path key "\"" (value == "" ? "" : ",\"value\":" value) "}"
    }
    $0 == "helix-infra/Apply" { path = "/metadata/managedFields/" (NR - 1) }
    END {
      if (path == "") exit
      printf "%s,", operation("test", "/manager", "\"helix-infra\"")
      if (NR > 1) print operation("remove")
      else print operation("replace", "/manager", "\"helix-infra-handover\"") "," \
        operation("replace", "/fieldsV1", placeholder)
    }')
  [ -n "$helix_patch" ] || exit 0
  helix_kubectl -n "$namespace" patch "$object" --type=json -p "[$helix_patch]" || :
done
echo "cannot remove helix-infra as a field manager of $object" >&2
exit 1

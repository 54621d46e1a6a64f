# Removes the managed fields entry of helix-infra from an object, if both exist. No value changes.
#
# Entries are addressed by index, and other writers reorder them: hence the test operation and the retries.

# The namespace, which kubectl ignores for a cluster-scoped object.
namespace=${namespace?}
# TYPE/NAME. It has no API version, because the new manager may have removed the one that helix-infra applied.
object=${object?}

. kubectl.sh

# The only entry is replaced by one that owns an unused annotation. If an object has no entry, the next apply assigns
# all its fields to `before-first-apply` (kubernetes/apimachinery pkg/util/managedfields/internal/skipnonapplied.go).
helix_placeholder='{"f:metadata":{"f:annotations":{"f:helix.infra/handed-over":{}}}}'

for _ in 1 2 3 4 5 6; do
  if ! helix_entries=$(helix_kubectl -n "$namespace" get "$object" --ignore-not-found --show-managed-fields \
    -o jsonpath='{range .metadata.managedFields[*]}entry {.manager}/{.operation}{"\n"}{end}' 2>&1)
  then
    case $helix_entries in *"doesn't have a resource type"*) exit 0 ;; esac
    printf '%s\n' "$helix_entries" >&2
    exit 1
  fi
  helix_patch=$(printf '%s\n' "$helix_entries" | awk -v placeholder="$helix_placeholder" '
    function operation(name, key, value) {
      return "{\"op\":\"" name "\",\"path\":\"" path key "\"" (value == "" ? "" : ",\"value\":" value) "}"
    }
    $0 == "entry helix-infra/Apply" { path = "/metadata/managedFields/" (count + 0) }
    $1 == "entry" { count++ }
    END {
      if (path == "") exit
      printf "%s,", operation("test", "/manager", "\"helix-infra\"")
      if (count > 1) print operation("remove")
      else print operation("replace", "/manager", "\"helix-infra-handover\"") "," \
        operation("replace", "/fieldsV1", placeholder)
    }')
  [ -n "$helix_patch" ] || exit 0
  helix_kubectl -n "$namespace" patch "$object" --type=json -p "[$helix_patch]" || :
done
echo "cannot remove helix-infra as a field manager of $object" >&2
exit 1

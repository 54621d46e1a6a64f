# Removes the managed fields entries of kubectl's commands from an object, which changes no value.
#
# Entries are addressed by index, and a status update reorders them: hence the test operations and the retries.

# The field managers of those commands, separated by `|`.
managers=${managers?}

. kubectl.sh # from the caller
. object.sh # from the caller

for _ in 1 2 3 4 5; do
  helix_entries=$(helix_on_object get --show-managed-fields \
    -o jsonpath='{range .items[0].metadata.managedFields[*]}{.manager}/{.operation}/{.subresource}{"\n"}{end}')
  helix_patch=$(printf '%s\n' "$helix_entries" | awk -F / -v managers="$managers" '
    $0 ~ "^(" managers ")/Update/$" {
      path = "\"path\":\"/metadata/managedFields/" (NR - 1)
      check = "{\"op\":\"test\"," path "/manager\",\"value\":\"" $1 "\"}"
      patch = "," check ",{\"op\":\"remove\"," path "\"}" patch
    }
    END { print substr(patch, 2) }')
  [ -n "$helix_patch" ] || exit 0
  if helix_on_object patch --type=json -p "[$helix_patch]"; then exit 0; fi
done
exit 1

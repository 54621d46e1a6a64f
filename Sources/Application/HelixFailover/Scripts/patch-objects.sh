# Applies merge patches to the objects that still exist. Prints kubectl's output.
#
# Each line of the input is `TYPE NAMESPACE NAME PATCH`.

set -e
. kubectl.sh
while read -r type namespace name patch; do
  helix_kubectl -n "$namespace" patch "$type" "$name" --type merge -p "$patch" </dev/null || {
    found=$(helix_kubectl -n "$namespace" get "$type" "$name" --ignore-not-found -o name </dev/null)
    [ -z "$found" ]
  }
done

# Applies merge patches to the objects that still exist. Prints kubectl's output.
#
# Each line of the input is `TYPE NAMESPACE NAME PATCH`.

set -e
. kubectl.sh # from the caller
while read -r type namespace name patch; do
  tries=1
  until output=$(helix_kubectl -n "$namespace" patch "$type" "$name" --type merge -p "$patch" </dev/null 2>&1); do
    found=$(helix_kubectl -n "$namespace" get "$type" "$name" --ignore-not-found -o name </dev/null)
    [ -n "$found" ] || break
    printf '%s\n' "$output" >&2
    # A webhook's pod can be ready before the API server reaches it.
    case $output in *'failed calling webhook'*) [ "$tries" -lt 10 ] || exit 1 ;; *) exit 1 ;; esac
    tries=$((tries + 1))
    sleep 3
  done
  printf '%s\n' "$output"
done

# Deletes many objects with one kubectl call, except those that another manager has adopted since the plan.
#
# Each line of stdin is an entry of the record of applied objects.

. kubectl.sh
. batch-ownership.sh

ownerships=$(helix_ownerships "$(cat)")
if printf '%s\n' "$ownerships" | grep -q '^unknown '; then exit 1; fi
ours=$(printf '%s\n' "$ownerships" | sed -n 's/^ours //p')
[ -z "$ours" ] || helix_stubs_of "$ours" | helix_kubectl delete --ignore-not-found --wait=false -f -

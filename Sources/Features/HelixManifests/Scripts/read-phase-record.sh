# Prints the phase record as `ready PHASE`, `left KEY`, `released KEY` and `done COMPLETION`, Helm's deployed
# releases as `release NAMESPACE/NAME`, and `whole` if every call succeeded.

. kubectl.sh
. phase-record.sh

if helix_served; then
  helix_data=$(helix_read_record '{.data}') &&
    helix_releases=$(helix_kubectl get secrets -A -l owner=helm,status=deployed --no-headers --ignore-not-found) &&
    printf '%s\n' "$helix_data" | tr ',' '\n' |
    sed -n 's/^{*"\(ready\|left\|released\|done\)\.[^"]*":"\([^"]*\)"}*$/\1 \2/p' &&
    printf '%s\n' "$helix_releases" |
    sed -n 's/^\([^ ]*\)  *sh\.helm\.release\.v1\.\([^ ]*\)\.v[0-9]*  *.*/release \1\/\2/p' &&
    echo whole
else
  echo whole
fi

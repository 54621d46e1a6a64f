# Prints `release NAMESPACE/NAME STATUS` for each Helm release that is not deployed and, if there is any,
# `job NAMESPACE/NAME` for each Job. The last line is `whole`, unless a request has failed.

. kubectl.sh
. helm-releases.sh

helix_served && releases=$(helix_undeployed_releases '') || exit 0
if [ -n "$releases" ]; then
  jobs=$(helix_kubectl get jobs -A --no-headers --ignore-not-found) || exit 0
  printf '%s\n' "$releases" | sed 's/^/release /'
  printf '%s\n' "$jobs" | awk 'NF { print "job " $1 "/" $2 }'
fi
echo whole

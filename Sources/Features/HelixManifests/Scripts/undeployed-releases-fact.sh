# Prints `release NAMESPACE/NAME STATUS` for each Helm release that is not deployed and, if there is any,
# `job NAMESPACE/NAME` for each Job.

. kubectl.sh
. helm-releases.sh

helix_served && releases=$(helix_undeployed_releases) && [ -n "$releases" ] || exit 0
printf '%s\n' "$releases" | sed 's/^/release /'
helix_kubectl get jobs -A --no-headers --ignore-not-found | awk '{ print "job " $1 "/" $2 }'

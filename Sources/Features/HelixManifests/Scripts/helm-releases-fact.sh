# Prints `release NAMESPACE/NAME STATUS` for each revision of a Helm release and, if any is not deployed,
# `job NAMESPACE/NAME` for each Job. The last line is `whole`, unless a request has failed.

. kubectl.sh
. helm-releases.sh

helix_served && revisions=$(helix_release_revisions '') || exit 0
printf '%s\n' "$revisions" | awk 'NF { print "release", $0 }'
if printf '%s' "$revisions" | grep -qv ' deployed$'; then
  jobs=$(helix_kubectl get jobs -A --no-headers --ignore-not-found) || exit 0
  printf '%s\n' "$jobs" | awk 'NF { print "job " $1 "/" $2 }'
fi
echo whole

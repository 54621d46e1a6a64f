# Fails if the channel's version is a downgrade for a node or skips a minor version, or if that is unknown.

# The program version-skew.awk.
version_skew=${version_skew?}

set -e
. upgrade-plan.sh

helix_read_tag
[ -n "$helix_tag" ] || { echo "it is unknown where the channel leads" >&2; exit 1; }
helix_rows=$(helix_kubectl get nodes \
  -o jsonpath='{range .items[*]}{.metadata.name} {.status.nodeInfo.kubeletVersion}{"\n"}{end}') ||
  { echo "the cluster did not return what its nodes run" >&2; exit 1; }
[ -n "$helix_rows" ] || { echo "the cluster named no node" >&2; exit 1; }
printf '%s\n' "$helix_rows" | awk -v to="$helix_tag" "$version_skew" >&2

# Fails if the channel's version is a downgrade for a node or skips a minor version, or if that is unknown.

version_skew=$(cat version-skew.awk)

set -e
. upgrade-plan.sh # from the caller

helix_read_tag
[ -n "$helix_tag" ] || { echo "the controller has not resolved the channel to a k3s version" >&2; exit 1; }
helix_rows=$(helix_kubectl get nodes \
  -o jsonpath='{range .items[*]}{.metadata.name} {.status.nodeInfo.kubeletVersion}{"\n"}{end}') ||
  { echo "cannot read the k3s versions of the nodes" >&2; exit 1; }
[ -n "$helix_rows" ] || { echo "the API server returned no nodes" >&2; exit 1; }
printf '%s\n' "$helix_rows" | awk -v to="$helix_tag" "$version_skew" >&2

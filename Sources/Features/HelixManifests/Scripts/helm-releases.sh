. kubectl.sh

# `helix_release_revisions NAME` prints `NAMESPACE/NAME STATUS` for each revision of a Helm release that is not
# superseded, newest first. An empty NAME selects all releases.
#
# A chart's `driver` selects Secrets or ConfigMaps. Both have these labels (helm pkg/storage/driver). For a table,
# the API sends only the metadata, and not the content of each release.
helix_release_revisions() {
  helix_revisions=$(helix_kubectl get secrets,configmaps -A --no-headers --ignore-not-found -L version,name,status \
    -l "owner=helm,version,name${1:+=$1},status,status!=superseded") || return
  printf '%s\n' "$helix_revisions" | awk 'NF { print $(NF - 2), $1 "/" $(NF - 1), $NF }' | sort -rn |
    cut -d ' ' -f 2-
}

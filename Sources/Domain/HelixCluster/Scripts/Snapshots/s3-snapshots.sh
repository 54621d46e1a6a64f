. kubectl.sh

# `helix_s3_snapshots` prints `READY TIME .TOKEN-HASH NAME .LOCATION ERROR` for each ETCDSnapshotFile object in which
# k3s records an upload to S3, oldest first.
#
# A failed upload also has an object, which k3s keeps for 24 hours: `readyToUse` is false, the hash is missing,
# and so is the location if k3s could not connect (k3s pkg/etcd/snapshot.go, pkg/etcd/snapshot/types.go).
helix_s3_snapshots() {
  helix_row='{.status.readyToUse} {.status.creationTime}'
  helix_row=$helix_row' .{.metadata.annotations.etcd\.k3s\.cattle\.io/snapshot-token-hash}'
  helix_row=$helix_row' {.spec.snapshotName} .{.spec.location} {.status.error.message}'
  helix_list=$(helix_kubectl get etcdsnapshotfiles.k3s.cattle.io -o jsonpath="{range .items[*]}$helix_row
{end}") || return 1
  printf '%s\n' "$helix_list" | awk '($1 == "true" || $1 == "false") && $5 !~ /^[.]file:/' | sort -k 2,2
}

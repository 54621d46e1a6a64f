# Fails unless the newest snapshot of a name is in S3: k3s only logs a failed upload (k3s pkg/etcd/snapshot.go).

# The path of the snapshot without the time that k3s appends.
prefix=${prefix?}

. s3-snapshots.sh
. newest-snapshot.sh

file=$(helix_newest_snapshot "$prefix")
rows=$(helix_s3_snapshots | name=${file##*/} awk '$4 == ENVIRON["name"]')
if ! printf '%s\n' "$rows" | grep -q '^true '; then
  error=$(printf '%s\n' "$rows" | tail -n 1 | cut -d ' ' -f 6-)
  echo "the snapshot was saved as $file, but k3s did not upload it to S3: ${error:-no upload is recorded}"
  printf '%s\n' 'check that the etcd-s3 settings in cluster.yaml are correct and applied' 'helix-cause: k3s-log'
  exit 1
fi >&2

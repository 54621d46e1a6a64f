# Shell functions that read a snapshot file.

# `helix_snapshot_content FILE` prints the snapshot uncompressed.
helix_snapshot_content() {
  # k3s compresses to a zip of one file, which gzip reads.
  case $1 in
  *.zip | *.gz) gzip -dc <"$1" ;;
  *) cat "$1" ;;
  esac
}

# `helix_verify_snapshot FILE KEY SECRET-NAME` exits unless the snapshot is readable and has the key under which
# k3s stores its bootstrap data for a token (k3s pkg/cluster/storage.go, `storageKey`).
#
# KEY is the output of `helix_snapshot_key`, not the token.
helix_verify_snapshot() {
  helix_snapshot_content "$1" >/dev/null || { echo 'the snapshot is corrupt; use another one' >&2; exit 1; }
  helix_snapshot_content "$1" | grep -acF "/bootstrap/$2" >/dev/null || {
    echo "the snapshot was saved with a token that differs from the secret $3"
    echo 'use another snapshot, or set the secret to the token that was in use when it was saved'
    exit 1
  } >&2
}

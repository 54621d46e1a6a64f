# Checks of the snapshot in `$file`, which exit with 1 if it cannot be restored.
# shellcheck disable=SC2154  # The caller sets `file`, `storage_key` and `secret_name`.
. token-key.sh

# Prints the snapshot uncompressed. k3s compresses to a zip of one file, which gzip reads.
content() {
  case $file in
  *.zip | *.gz) gzip -dc <"$file" ;;
  *) cat "$file" ;;
  esac
}

# An etcd snapshot is a database of whole 512-byte sectors, followed by its SHA-256. k3s restores only if that matches
# (etcd etcdutl/snapshot/v3_snapshot.go, `copyAndVerifyDB`).
check_checksum() {
  size=$(($(content | wc -c)))
  [ $((size % 512)) = 32 ] && content >/dev/null &&
    [ "$(content | head -c $((size - 32)) | sha256sum | cut -c 1-64)" = \
      "$(content | tail -c 32 | od -An -v -tx1 | tr -d ' \n')" ] && return
  echo "the snapshot is corrupt: it does not match etcd's checksum; use another copy or another snapshot" >&2
  exit 1
}

# k3s stores its bootstrap data under a key that is derived from the token (k3s pkg/cluster/storage.go, `storageKey`).
check_token() {
  content | grep -acF "/bootstrap/$storage_key" >/dev/null || {
    echo "the snapshot was saved with a token that differs from the secret $secret_name"
    echo 'use another snapshot, or set the secret to the token that was in use when it was saved'
    exit 1
  } >&2
}

# Downloads a snapshot from S3, checks that a token opens it, and deletes it. Prints only errors.
#
# The first line of stdin is the token. The rest is curl's config, with the URL and the keys for S3.

# The name of the snapshot, without its key prefix.
name=${name?}
# The s3:// URL and the name of the token's secret, for messages.
url=${url?}
secret_name=${secret_name?}

. token-key.sh
. snapshot-file.sh
. host-settings.sh
. k3s-environment.sh

umask 077
# The directory is on disk, because /run and /tmp may be too small. Its name is fixed, so that the next run
# deletes what a killed run left.
trap 'rm -rf /var/lib/helix-infra/snapshot-check' EXIT
trap 'exit 1' HUP INT TERM PIPE
rm -rf /var/lib/helix-infra/snapshot-check
mkdir -p /var/lib/helix-infra/snapshot-check
snapshot=/var/lib/helix-infra/snapshot-check/$name

key=$(helix_snapshot_key)
# `helix_request` cannot sign a request, or read credentials from stdin.
helix_with_environment curl -K - -o "$snapshot" || {
  printf 'cannot download %s\n' "$url"
  echo 'this host needs curl 7.87 or newer, access to S3, and etcd-s3 credentials that can read the snapshot'
  exit 1
} >&2
helix_verify_snapshot "$snapshot" "$key" "$secret_name"

# Checks that the installed k3s and the token on stdin can restore a snapshot. Prints only errors.

# The path of the snapshot on this host.
snapshot=${snapshot?}
allows_newer_version=${allows_newer_version?}
# The name of the token's secret, for messages.
secret_name=${secret_name?}
# Whether the name of the snapshot is that of a SQLite snapshot.
is_sqlite=${is_sqlite?}

. token-key.sh
. snapshot-file.sh

key=$(helix_snapshot_key)

# Both datastores contain the storage key, so the last check would accept a snapshot that was renamed.
if $is_sqlite; then
  if ! tar -tf "$snapshot" db/state.db token >/dev/null; then
    echo 'the file is not a complete SQLite snapshot; use another one' >&2
    exit 1
  fi
  # SQLite keeps deleted rows, so the database may also contain the storage key of an earlier token.
  if [ "$(tar -xOf "$snapshot" token | helix_snapshot_key)" != "$key" ]; then
    echo "the snapshot was saved with a token that differs from the secret $secret_name" >&2
    exit 1
  fi
elif tar -tf "$snapshot" db/state.db >/dev/null 2>&1; then
  echo 'the file is a SQLite snapshot, which cannot be restored onto etcd' >&2
  exit 1
fi

# k3s cannot read what a newer version has written. etcd stores the version of a node twice, as fields 7 and 8
# of its NodeSystemInfo (k8s.io/api/core/v1/generated.proto).
own=$(/usr/local/bin/k3s --version | sed -n 's/^k3s version \([^ ]*\).*/\1/p')
newest=$(
  {
    echo "$own"
    helix_snapshot_content "$snapshot" | LC_ALL=C grep -aoE ':.v[0-9]+\.[0-9]+\.[0-9]+[-.a-z0-9]*\+k3s[0-9]+B' |
      LC_ALL=C sed 's/^:.//; s/B$//'
  } | sort -uV | tail -n 1
)
if ! $allows_newer_version && [ "$newest" != "$own" ]; then
  echo "the snapshot contains data from k3s $newest, but $own is installed: upgrade the servers" \
    "first or, if that upgrade was rolled back, use --any-release" >&2
  exit 1
fi

helix_verify_snapshot "$snapshot" "$key" "$secret_name"

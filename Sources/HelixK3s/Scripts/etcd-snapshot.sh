. data-dir.sh
. local-server.sh
. k3s-environment.sh

# `helix_unit_s3` prints the S3 settings of a unit that is not migrated yet: `--FLAG=VALUE`, or `VARIABLE=VALUE` for a
# credential. A server does not apply its own S3 settings to a request (k3s pkg/etcd/snapshot_handler.go, `withRequest`).
helix_unit_s3() {
  helix_unit_command k3s 'AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN' | awk '
    sub(/^export /, "") { print; next }
    !sub(/^argument /, "") { next }
    /^-/ { is_s3 = sub(/^--?etcd-s3/, "--etcd-s3"); if (is_s3) flag[++count] = $0; next }
    is_s3 && flag[count] !~ /=/ { flag[count] = flag[count] "=" $0 }
    END { for (i = 1; i <= count; i++) {
      sub(/^--etcd-s3-access-key/, "AWS_ACCESS_KEY_ID", flag[i])
      sub(/^--etcd-s3-secret-key/, "AWS_SECRET_ACCESS_KEY", flag[i])
      sub(/^--etcd-s3-session-token/, "AWS_SESSION_TOKEN", flag[i])
      print flag[i] } }'
}

# `helix_etcd_snapshot SECONDS VERB ARGUMENT…` runs `k3s etcd-snapshot` against this host's own server.
#
# From fe465cc83 (v1.29.4) the command is a client whose `--server` also comes from the config, where it names a
# peer. 37830fe17 (v1.29.7) renamed the flag to `--etcd-server`, which defaults to port 6443 whatever the config
# sets. Older versions have neither flag, and connect to S3 themselves, for which they need the environment.
helix_etcd_snapshot() (
  helix_seconds=$1
  shift
  while IFS= read -r helix_s3; do
    case $helix_s3 in --*) set -- "$@" "$helix_s3" ;; AWS_*) export "${helix_s3?}" ;; esac
  done <<END
$(helix_unit_s3)
END
  helix_flag=$(timeout 20 /usr/local/bin/k3s etcd-snapshot "$1" --help 2>/dev/null |
    awk '$1 == "--server" || $1 == "--etcd-server" { print $1; exit }')
  [ -z "$helix_flag" ] || set -- "$@" "$helix_flag" "$(helix_local_server)"
  helix_with_environment timeout "$helix_seconds" /usr/local/bin/k3s etcd-snapshot "$@" \
    ${helix_data_flag:+"$helix_data_flag"}
)

. host-settings.sh

# `helix_with_environment PROGRAM ARGUMENT…` runs a program with the environment of the k3s server's unit.
#
# S3 credentials among the unit's flags become variables, so that they stay out of argv. The variables with which the
# server finds its cluster are omitted, because they would redirect or prevent a snapshot or a reset. `k3s.environment`
# also applies before systemd has loaded it; `EnvironmentFile` quotes it so that a shell reads it as systemd does. The
# program is looked up first, because the unit may set PATH.
helix_with_environment() (
  helix_program=$(command -v "$1") || { echo "$1: not found" >&2; exit 127; }
  shift
  while IFS= read -r helix_variable; do
    [ -z "$helix_variable" ] || command export "$(printf '%b' "$helix_variable")" || :
  done <<END
$(helix_unit_records k3s | awk -F '\t' -v keys="$helix_key_names " '
    $1 == "variable" && $2 !~ /^(server|token|token-file|cluster-init|config)$/ { print $3 $4 }
    $1 == "flag" && $2 ~ /^etcd-s3-[a-z-]*$/ && match(keys, "[A-Z_]+=" $2 " ") {
      print substr(keys, RSTART, RLENGTH - length($2) - 1) $4 }')
END
  set -a
  # shellcheck disable=SC1091  # The file is on the host.
  [ ! -f /etc/rancher/k3s/helix-infra.env ] || . /etc/rancher/k3s/helix-infra.env
  exec "$helix_program" "$@"
)

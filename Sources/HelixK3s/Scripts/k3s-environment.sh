# `helix_with_environment PROGRAM ARGUMENT…` runs a program with the variables of `k3s.environment`.
#
# `EnvironmentFile` quotes the values so that systemd and a shell read them alike. The program is looked up first,
# because the file may set PATH.
helix_with_environment() (
  helix_program=$(command -v "$1") || { echo "$1: not found" >&2; exit 127; }
  shift
  set -a
  # shellcheck disable=SC1091  # The file is on the host.
  [ ! -f /etc/rancher/k3s/helix-infra.env ] || . /etc/rancher/k3s/helix-infra.env
  exec "$helix_program" "$@"
)

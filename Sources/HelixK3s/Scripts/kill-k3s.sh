# `helix_kill_k3s` stops k3s and its containers if a kill script is installed. It prints nothing and never fails.
#
# It runs the current kill script instead of the installed one. That may be an older one or the official one, and both
# delete the contents of a volume that is mounted twice at one path.
helix_kill_k3s() {
  [ ! -x /usr/local/bin/k3s-killall.sh ] || sh -s >/dev/null 2>&1 <<'HELIX_KILL' || true
. k3s-killall.sh
HELIX_KILL
}

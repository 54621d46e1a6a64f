/// Branches of `case "$*"` for fake programs on a host whose kubelet has reported since k3s started.
///
/// `KubeletStartTests` covers kubelets that have not.
enum StartedKubelet {
  static let systemctl =
    "*'ExecMainStartTimestamp '*) echo 'ExecMainStartTimestamp=Mon 2001-01-01 00:00:00 UTC' ;;"
  static let k3s =
    "*'get lease '*) echo 2200-01-01T00:00:00.000000Z ;; *lastHeartbeatTime*) echo True 2200-01-01T00:00:00Z ;;"
}

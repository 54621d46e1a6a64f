/// Shell `case "$*"` branches that make stub programs report a successfully started kubelet.
///
/// `KubeletStartTests` covers kubelet startup failures.
enum StartedKubelet {
  static let systemctl =
    "*'ExecMainStartTimestamp '*) echo 'ExecMainStartTimestamp=Mon 2001-01-01 00:00:00 UTC' ;;"
  static let k3s =
    "*'get lease '*) echo 2200-01-01T00:00:00.000000Z ;; *lastHeartbeatTime*) echo True 2200-01-01T00:00:00Z ;;"
}

import HelixPlan

// When a Kubernetes component fails, k3s logs "NAME exited: ERROR" and exits. Older versions log it as a fatal
// message. Newer versions log it after "Shutdown request received" (k3s pkg/executor/embed/embed.go).
extension JoinDiagnosis {
  /// The Kubernetes components and the k3s settings that hold their arguments.
  ///
  /// `cloud-controller-manager` must precede `controller-manager`, whose patterns match both names.
  private static let components: [(name: String, key: String)] = [
    ("apiserver", "kube-apiserver-arg"),
    ("cloud-controller-manager", "kube-cloud-controller-manager-arg"),
    ("controller-manager", "kube-controller-manager-arg"), ("scheduler", "kube-scheduler-arg"),
    ("kube-proxy", "kube-proxy-arg"), ("kubelet", "kubelet-arg"),
  ]

  /// The errors logged when a component rejects a flag.
  static let rejectedFlagErrors: [[TimeoutDiagnosis.KnownError]] = components.map { name, key in
    errors(
      "\(name) exited: unknown flag", "\(name) exited: invalid argument",
      cause: "\(name) rejected a flag in \(key)", remedy: "correct \(key); the log names the flag",
      fatal: true)
  }

  /// The errors logged when a component exits for a reason other than a rejected flag.
  ///
  /// They are fatal unless the component timed out or k3s was already shutting down.
  static let componentExitErrors: [[TimeoutDiagnosis.KnownError]] =
    [
      // These exits are transient: a controller manager may start before its permissions exist (k3s issue 7328).
      errors(
        " exited: context ", " exited: timed out", " exited: <nil>",
        " exited: finished without leader elect", " exited: unable to load configmap",
        cause: "a k3s component exited while the API or the datastore was unavailable",
        remedy: "check disk latency, and that the servers are running")
    ]
    + components.map { name, key in
      errors(
        "\(name) exited:", cause: "\(name) failed to start",
        remedy: "check \(key) and the files that it names for the error in the log", fatal: true)
    }
}

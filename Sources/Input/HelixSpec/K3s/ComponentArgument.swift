/// An argument that k3s passes to a Kubernetes component, such as an item of `kubelet-arg`.
package enum ComponentArgument {
  /// The names of the arguments whose installed values are checked by `ComponentArguments`.
  package static let inspectedNames: [String] =
    ["service-account-issuer", "encryption-provider-config"] + policyStateFiles.keys.sorted()

  /// The kubelet's state file for each policy argument.
  ///
  /// The kubelet fails to start if the file was written under a different policy
  /// (kubernetes.io/docs/tasks/administer-cluster/cpu-management-policies).
  package static let policyStateFiles = [
    "cpu-manager-policy": "/var/lib/kubelet/cpu_manager_state",
    "memory-manager-policy": "/var/lib/kubelet/memory_manager_state",
  ]

  /// Splits `--name=value` into its name and value.
  package static func parse(_ word: String) -> (name: String, value: String) {
    let word = word.drop { $0 == "-" }
    let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    // Strip the `+` from `name+=value`, the syntax for appending to a k3s default.
    let name = parts[0].hasSuffix("+") ? parts[0].dropLast() : parts[0]
    return (String(name), parts.count > 1 ? String(parts[1]) : "")
  }
}

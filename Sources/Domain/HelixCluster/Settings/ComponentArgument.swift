import HelixModel

/// An item of a setting such as `kubelet-arg`, which k3s passes to a Kubernetes component.
package enum ComponentArgument {
  /// The arguments whose installed values `ComponentArguments` checks.
  static let inspectedNames: [String] =
    ["service-account-issuer", "encryption-provider-config"] + policyStateFiles.keys.sorted()

  /// Policies for which the kubelet keeps a state file, and fails to start if it belongs to another policy
  /// (kubernetes.io/docs/tasks/administer-cluster/cpu-management-policies).
  package static let policyStateFiles = [
    "cpu-manager-policy": "/var/lib/kubelet/cpu_manager_state",
    "memory-manager-policy": "/var/lib/kubelet/memory_manager_state",
  ]

  /// Splits `--name=value` into its name and value.
  package static func parse(_ word: String) -> (name: String, value: String) {
    let word = word.drop { $0 == "-" }
    let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    // `name+=value` appends to the value that k3s sets.
    let name = parts[0].hasSuffix("+") ? parts[0].dropLast() : parts[0]
    return (String(name), parts.count > 1 ? String(parts[1]) : "")
  }
}

package import HelixModel
package import HelixSpec

extension K3sHostState {
  /// Returns an error if the inventory, the host's settings and the data on disk disagree about the data directory.
  ///
  /// Such a host would be restarted without its data, or mistaken for an empty host.
  package func dataDirectoryConflict(
    of member: K3sCluster.Member, _ role: K3sNodeRole, declared: K3sDataDirectory,
    _ found: DeclaredDirectory?
  ) -> Diagnostic? {
    if dataDirectory == declared || declared == .standard && dataIsAtDefaultPath { return nil }
    guard dataDirectory == .standard else {
      return undeclaredDirectoryError(member, role, declared)
    }
    if datastore != nil || serverCA != nil || agentCA != nil {
      return Diagnostic(
        "data-dir cannot be changed from \(dataDirectory.path) to \(declared.path) on \(member.host)",
        reason: "k3s would start without its data", remedy: dataDirectoryRemedy(member),
        at: member.place)
    }
    guard found?.hasData == true else { return nil }
    let setting = shellQuoted("data-dir: \(declared.path)")
    let script = "mkdir -p /etc/rancher/k3s && printf \"\\n%s\\n\" \(setting) >>\(K3sPaths.config)"
    return Diagnostic(
      "\(declared.path) on \(member.host) contains k3s data, but the host does not set data-dir",
      reason: "helix-infra cannot identify this data, and must not install a new node over it",
      remedy: "move the directories agent and server out of \(declared.path); or, to use the"
        + " data, run: \(.asRoot(script, on: member.host))", at: member.place)
  }

  private func undeclaredDirectoryError(
    _ member: K3sCluster.Member, _ role: K3sNodeRole, _ declared: K3sDataDirectory
  ) -> Diagnostic {
    let origin = settings[role, K3sDataDirectory.key].map { " in \($0.origin)" } ?? ""
    let summary = "\(member.host) sets data-dir\(origin) to \(dataDirectory.path)"
    guard let problem = dataDirectory.problem else {
      return Diagnostic(
        "\(summary), but the inventory expects \(declared.path)",
        reason: "k3s would start without its data", remedy: dataDirectoryRemedy(member),
        at: member.place)
    }
    // Suggest an fstab entry, because k3s would otherwise start with an empty directory after a reboot.
    let standard = K3sDataDirectory.standard.path
    let fstab = "\(dataDirectory.path.replacing(" ", with: #"\040"#)) \(standard) none bind 0 0"
    let mount: String =
      "mkdir -p \(standard) && printf '%s\\n' \(shellQuoted(fstab)) >>/etc/fstab && mount \(standard)"
    return Diagnostic(
      "\(summary), which is not supported", reason: problem,
      remedy: "bind-mount the directory at the default path permanently: \(.shell(mount))",
      at: member.place)
  }

  private func dataDirectoryRemedy(_ member: K3sCluster.Member) -> Remedy {
    "set data-dir: \(dataDirectory.path) in k3s.config of cluster.yaml, or in the k3s_config"
      + " variable of \(member.host)"
  }
}

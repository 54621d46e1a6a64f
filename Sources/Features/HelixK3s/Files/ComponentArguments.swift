import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// The arguments that k3s passes to its components, such as `kubelet-arg` and `kube-apiserver-arg`.
///
/// A component exits on an unknown argument, and k3s exits with it (k3s pkg/daemons/executor/embed.go).
struct ComponentArguments {
  let node: K3sNode
  private let settings: K3sSettings

  init(_ node: K3sNode) {
    self.node = node
    settings = node.cluster.settings(of: node.host, node.role)
  }

  /// The argument names, sorted and without duplicates.
  private var names: [String] {
    let words = settings.values.filter { $0.key.hasSuffix("-arg") }.flatMap(\.value.texts)
    return Set(words.map { ComponentArgument.parse($0).name }).filter(Self.isValidName).sorted()
  }

  /// Returns whether the API server builds this flag name at run time (k8s.io/apiserver pkg/server/options/audit.go).
  private static func isGenerated(_ name: String) -> Bool {
    ["log", "webhook"].contains { backend in
      name == "audit-\(backend)-mode" || name.hasPrefix("audit-\(backend)-batch-")
        || name.hasPrefix("audit-\(backend)-truncate-")
    }
  }

  private static func isValidName(_ name: String) -> Bool {
    !name.isEmpty
      && name.unicodeScalars.allSatisfy {
        $0 == "-" || ("a"..."z").contains($0) || ("0"..."9").contains($0)
      }
  }
}

// MARK: - Unknown arguments

extension ComponentArguments {
  /// A fact that searches the host's unpacked k3s binary for the argument names.
  ///
  /// The value maps each missing name to its closest match.
  var unknownFlagsFact: Fact<[String: String]>? {
    let names = names.filter { !Self.isGenerated($0) }
    guard !names.isEmpty else { return nil }
    return Fact<[String: String]>(
      "k3s-arguments",
      command: .unknownArgumentsFact(arguments: names),
      setup: unitCache,
      parse: { (answer) throws(Diagnostic) in
        let lines = FactLines(answer.output)
        guard lines.has("end") else {
          throw Diagnostic("cannot read the unpacked k3s binary")
        }
        let pairs = lines.all("unknown").map(words).map { ($0[0], $0.count > 1 ? $0[1] : "") }
        return Dictionary(pairs) { first, _ in first }
      }, summary: { $0.isEmpty ? "known" : "unknown: \($0.keys.sorted().joined(separator: ", "))" })
  }

  /// Returns a warning about argument names that were not found in the k3s binary.
  ///
  /// This is only a warning, because the name of a valid flag may be absent from the binary.
  func warning(_ unknown: [String: String]) -> Diagnostic? {
    guard !unknown.isEmpty else { return nil }
    let names = unknown.keys.sorted()
    let suggestions = names.compactMap { unknown[$0] }.filter { !$0.isEmpty }
    return Diagnostic(
      "k3s may not support \(names.joined(separator: " and "))",
      reason: "the flag was not found in the k3s binary; k3s exits on an unknown component flag,"
        + " and the change is then rolled back",
      remedy: suggestions.isEmpty
        ? "check the spelling in config, server-config, agent-config or the host's k3s_config"
        : "did you mean \(suggestions.joined(separator: " and "))? correct it in cluster.yaml or the host's k3s_config",
      severity: .warning)
  }
}

// MARK: - Arguments that servers must agree on

extension ComponentArguments {
  private static func displayText(_ value: K3sConfigValue.Word?, as age: String) -> String {
    switch value {
    case .text(let text): text
    case .secret, .hidden: "the \(age) hidden value"
    case nil: "none"
    }
  }

  /// Returns an error if an API server argument cannot be changed safely in a single rolling restart.
  func unsafeRollingChangeError(from installed: K3sSettings, _ fingerprints: any Fingerprinter)
    throws(Diagnostic) -> Diagnostic?
  {
    guard node.role == .server, node.cluster.servers.count > 1 else { return nil }
    if let refusal = try issuerChangeRefusal(from: installed, fingerprints) { return refusal }
    return try encryptionChangeRefusal(from: installed, fingerprints)
  }

  /// Returns an error if a change of service account issuers would make servers reject each other's tokens.
  ///
  /// The first issuer signs new tokens. Tokens from any listed issuer are accepted.
  /// Source: kubernetes.io/docs/reference/command-line-tools-reference/kube-apiserver
  private func issuerChangeRefusal(from installed: K3sSettings, _ fingerprints: any Fingerprinter)
    throws(Diagnostic) -> Diagnostic?
  {
    let name = "service-account-issuer"
    let domain = settings["cluster-domain"]?.joinedText ?? "cluster.local"
    let defaultIssuer = "https://kubernetes.default.svc.\(domain)"
    func accepted(_ settings: K3sSettings) throws(Diagnostic) -> [K3sConfigValue.Word] {
      let values = try fingerprints.values(ofArgument: name, in: settings["kube-apiserver-arg"])
      return values.isEmpty ? [.text(defaultIssuer)] : values
    }
    func accepts(_ issuers: [K3sConfigValue.Word], _ signer: K3sConfigValue.Word) throws(Diagnostic)
      -> Bool
    {
      for issuer in issuers where try fingerprints.areSame([issuer], [signer]) { return true }
      return false
    }
    let (old, new) = try (accepted(installed), accepted(settings))
    if try accepts(old, new[0]), try accepts(new, old[0]) { return nil }
    let (before, after) = (Self.displayText(old[0], as: "old"), Self.displayText(new[0], as: "new"))
    return Diagnostic(
      "\(name) of cluster \(node.cluster.name) cannot be changed from \(before) to"
        + " \(after) in one step",
      reason: "servers that have not restarted yet would reject service account tokens from the"
        + " new issuer",
      remedy:
        "list both issuers with \(before) first and apply; move \(after) to the front"
        + " and apply again; remove the old issuer when its tokens have expired", at: node.location)
  }

  private func encryptionChangeRefusal(
    from installed: K3sSettings, _ fingerprints: any Fingerprinter
  )
    throws(Diagnostic) -> Diagnostic?
  {
    let name = "encryption-provider-config"
    let old = try fingerprints.values(ofArgument: name, in: installed["kube-apiserver-arg"])
    let new = try fingerprints.values(ofArgument: name, in: settings["kube-apiserver-arg"])
    if try fingerprints.areSame(old, new) { return nil }
    return Diagnostic(
      "\(name) of cluster \(node.cluster.name) cannot be changed from"
        + " \(Self.displayText(old.first, as: "old")) to \(Self.displayText(new.first, as: "new"))",
      reason:
        "servers without the new key could not read the Secrets that other servers encrypt with it",
      remedy: "keep the file path and rotate the keys in the file; see"
        + " kubernetes.io/docs/tasks/administer-cluster/encrypt-data/#rotating-a-decryption-key",
      at: node.location)
  }
}

// MARK: - Changes that cannot be rolled back

extension ComponentArguments {
  /// Returns warnings for changes that need manual steps and cannot be rolled back automatically.
  func warnings(from installed: K3sSettings, _ fingerprints: any Fingerprinter) throws(Diagnostic)
    -> [Diagnostic]
  {
    var changed = ComponentArgument.policyStateFiles
    for name in ComponentArgument.policyStateFiles.keys {
      let old = try fingerprints.values(ofArgument: name, in: installed["kubelet-arg"])
      let new = try fingerprints.values(ofArgument: name, in: settings["kubelet-arg"])
      if try fingerprints.areSame(old.suffix(1), new.suffix(1)) { changed[name] = nil }
    }
    return changed.sorted { $0.key < $1.key }.map { name, file in
      Diagnostic(
        "changing \(name) on \(node.host) requires manual steps",
        reason:
          "the kubelet fails to start while \(file) belongs to a different policy, and a"
          + " rollback does not fix that",
        remedy:
          "before you apply, drain \(node.name), then stop \(node.role.service) and"
          + " delete \(file) on that host",
        at: node.place, severity: .warning)
    }
  }
}

import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPlan

/// A namespace that helix-infra creates if it is missing, but never deletes.
struct ClusterNamespace: Resource {
  static let kind = "namespace"
  let api: ClusterAPI
  let name: String
  let location: SourceLocation?

  var address: ResourceAddress { Self.address(name) }
  var dependencies: [Dependency] { Dependency.on(api.serverServices, .selected) }

  static func address(_ name: String) -> ResourceAddress {
    ResourceAddress(.cluster, kind: kind, name: name)
  }

  /// The fact that reads the namespace's phase, which is nil if the namespace does not exist.
  private var phaseFact: Fact<String?> {
    Fact<String?>(
      "namespace:\(name)",
      command: """
        \(ScriptLibrary.kubectl)
        if ! helix_served; then
          echo absent
        elif helix_phase=$(helix_kubectl get namespace \(shellQuoted(name)) --ignore-not-found \\
          -o jsonpath='{.status.phase}')
        then
          printf '%s\\n' "${helix_phase:-absent}"
        fi
        """,
      parse: { (answer) throws(Diagnostic) in
        let word = answer.output.split(separator: "\n").last.map(String.init)
        guard let word else { throw Diagnostic("cannot read the namespace from the API server") }
        return word == "absent" ? nil : word
      },
      summary: { $0 ?? "absent" })
  }

  var requiredFacts: [FactQuery] { api.requiredFacts }

  func followUpFacts(_ facts: inout FactReader) -> [FactQuery] {
    api.queries([phaseFact.request], &facts)
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    switch try api.availability(&facts) {
    case .unavailable(let diagnostic): return .deferred(diagnostic)
    case .starting(let host): return try api.unreadObjectChange(creationChange(on: host), &facts)
    case .available(let host):
      switch try facts.read(phaseFact, on: host) {
      case nil: return .change(creationChange(on: host))
      case "Terminating": return .deferred(terminatingDiagnostic(on: host))
      case .some: return .unchanged(reason: "namespace already exists")
      }
    }
  }

  private func creationChange(on host: HostName) -> ResourceChange {
    let script = renderScript(
      """
      \(ScriptLibrary.kubectl)
      [ -n "$(helix_kubectl get namespace \(shellQuoted(name)) --ignore-not-found -o name)" ] ||
        helix_kubectl create namespace \(shellQuoted(name)) --field-manager=helix-infra
      """)
    return ResourceChange(
      .create, fields: [], reason: "namespace \(name) does not exist",
      dependencies: api.writeDependencies,
      steps: [step("create", "create namespace \(name)", on: host, run: script)])
  }

  private func terminatingDiagnostic(on server: HostName) -> Diagnostic {
    Diagnostic(
      "namespace \(name) is being deleted",
      reason: "objects cannot be created in a terminating namespace",
      remedy:
        "wait for the deletion to finish, or check what blocks it:"
        + " \(.kubectl("get namespace \(shellQuoted(name)) -o yaml", on: server))",
      at: .resource(address))
  }
}

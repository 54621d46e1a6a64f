import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// A component that k3s uninstalls when a server starts with a new entry of `disable`.
///
/// k3s deletes the objects itself. This resource shows them in the plan, and verifies the removal.
struct ComponentRemoval: Resource {
  static let kind = "k3s-component"

  /// The effect of removing each packaged component that has no CRDs (k3s manifests/).
  ///
  /// k3s recreates all their objects if they are enabled again.
  private static let statelessComponents: [String: String] = [
    "coredns": "pods cannot resolve names until another DNS server has its address",
    "local-storage":
      "volumes of the class local-path keep their data, but none is created or deleted",
    "metrics-server": "kubectl top and HorizontalPodAutoscalers get no metrics",
    "runtimes": "new pods that use its RuntimeClasses are rejected",
    "servicelb": "the nodes stop forwarding the ports of LoadBalancer Services",
  ]

  let node: K3sNode
  /// The entry of `disable`: a packaged component, or the name of a user's manifest.
  let component: String
  let found: ComponentObjects

  /// Returns nil if k3s has nothing to delete.
  init?(of component: String, on node: K3sNode, _ facts: inout FactReader) {
    self.node = node
    self.component = component
    found =
      (try? facts.read(ComponentObjects.fact(of: component), on: node.host)) ?? ComponentObjects("")
    guard found.isComplete ? !found.objects.isEmpty : found.hasManifest || isPackaged else {
      return nil
    }
    // After a partial rollout, another server has already deleted the objects and their Addon.
    if found.lacksAddon, isDisabledOnAnyServer(&facts) { return nil }
  }

  private func isDisabledOnAnyServer(_ facts: inout FactReader) -> Bool {
    guard let state = try? ClusterState.read(node, &facts) else { return false }
    return state.nodes.values.contains {
      K3sSettings(nodeArguments: $0.arguments)?["disable"]?.items.contains(component) == true
    }
  }

  static func address(of component: String, on host: HostName) -> ResourceAddress {
    ResourceAddress(host: host, kind: kind, name: component)
  }

  var address: ResourceAddress { Self.address(of: component, on: node.host) }
  var location: SourceLocation? { node.location }
  var requiredFacts: [FactQuery] { [] }

  /// Whether the removal may delete objects that enabling the component again does not recreate.
  var mayDeleteUserObjects: Bool {
    guard Self.statelessComponents[component] == nil else { return false }
    return !found.isComplete || deletesUserObjects || found.keptTypes.objectCount > 0
  }

  private var isPackaged: Bool { K3sFlags.components.contains(component) }

  /// A user's manifest counts as a whole, because k3s also deletes the file.
  private var deletesUserObjects: Bool {
    !isPackaged || found.deletedTypes.objectCount > 0 || !found.claims.isEmpty
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    // Reading the fact makes a saved plan stale if the objects change.
    _ = try? facts.read(ComponentObjects.fact(of: component), on: node.host)
    let service: [ResourceAddress] = [ClusterState.service(node.host)]
    var change = ResourceChange(
      .delete, fields: fields, reason: "k3s uninstalls it, because it is added to disable",
      disruption: disruption,
      dependencies: Dependency.on(service, .planned)
        + Dependency.on(service, .succeededIfChanged),
      steps: [verification])
    change.losses = dataLosses
    return .change(change)
  }

  private var dataLosses: [DataLoss] {
    guard Self.statelessComponents[component] == nil else { return [] }
    guard found.isComplete else { return [.unlistedVolumes] }
    // The custom resources of an operator may own claims; those of the packaged components do not.
    let owners = isPackaged ? [] : found.deletedTypes.filter { $0.objectCount > 0 }
    return found.claims.map { DataLoss(of: "claim \($0)", .deleted) }
      + owners.map { DataLoss(of: "the objects of \($0.name)", .atRisk) }
  }

  func isTriggeredChange(_ change: ResourceChange, _ facts: FactReader) -> Bool { true }

  /// The step that waits for the deletion of the manifests, which k3s deletes after their objects.
  ///
  /// The objects themselves may come back if another server keeps the component.
  private var verification: Step {
    let script = renderScript(
      """
      \(ComponentObjects.manifests(of: component))
      [ -z "$(helix_component_manifests -H)" ]
      """)
    var wait = Wait("k3s has uninstalled \(component)", script: script, timeout: 120)
    wait.remedy = "look for \"failed to delete\" in the k3s journal of \(node.host)"
    return step(
      "check", "check that k3s on \(node.host) has uninstalled \(component)", on: node.host,
      [.wait(wait)])
  }
}

// MARK: - Text

extension ComponentRemoval {
  private var fields: [FieldChange] {
    guard found.isComplete else {
      return [FieldChange("objects", note: "unknown, because \(node.host) could not list them")]
    }
    let used: [ComponentObjects.CustomType] = found.deletedTypes.filter { $0.objectCount > 0 }
    let lists: [(name: String, items: [String])] = [
      ("objects", found.objects),
      ("CRDs", found.deletedTypes.map(\.name)),
      ("objects of those CRDs", used.map { "\($0.objectCount) \($0.name)" }),
      ("claims", found.claims),
      ("CRDs that stay if their chart sets helm.sh/resource-policy", found.keptTypes.map(\.name)),
    ]
    return lists.filter { !$0.items.isEmpty }.map {
      FieldChange($0.name, note: $0.items.joined(separator: ", "))
    }
  }

  private var disruption: String {
    let effect: String? =
      component == "traefik"
      ? "its Ingresses and routes stop responding" : Self.statelessComponents[component]
    return "uninstalls \(component) when the first server starts with the change"
      + (effect.map { ": \($0)" } ?? "") + (losses.map { "; \($0)" } ?? "")
  }

  private var losses: String? {
    guard Self.statelessComponents[component] == nil else { return nil }
    let irreversible = "and a rollback does not bring them back"
    guard found.isComplete else {
      return "this also deletes all objects of its CRDs, \(irreversible)"
    }
    let counts: [(number: Int, noun: String)] = [
      (isPackaged ? 0 : found.objects.count, "object"), (found.deletedTypes.count, "CRD"),
      (found.deletedTypes.objectCount, "custom resource"), (found.claims.count, "claim"),
    ]
    let deleted: [String] = counts.filter { $0.number > 0 }.map {
      "\($0.number) \($0.noun)\($0.number == 1 ? "" : "s")"
    }
    guard !deleted.isEmpty else { return nil }
    return "this deletes \(deleted.joined(separator: " and "))"
      + (deletesUserObjects ? ", \(irreversible)" : ", which no object uses")
  }
}

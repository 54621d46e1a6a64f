import HelixK3s
import HelixModel
import HelixPlan

extension Step {
  var restartsK3s: Bool { id.address.kind == K3sService.kind && id.name == "restart" }

  var reboots: Bool { instructions.contains { if case .reboot = $0 { true } else { false } } }

  /// Whether the step only orders other steps, or tracks pending hooks.
  var isBookkeeping: Bool {
    host == nil || HookStep.Phase(rawValue: id.address.kind) != nil && HookStep(id) == nil
  }
}

extension StepID {
  /// The name of the node that the step changes.
  ///
  /// The step may run on a different host. For example, a server runs the step that drains an agent.
  var subject: String { address.scope.name }
}

/// Removes "on NODE" from the text, for display next to the node's name.
func omittingNodeName(_ node: String, in text: String) -> String {
  text.replacingName(node, with: "\0").replacing(" on \0", with: "").replacing("\0", with: node)
}

extension ResourceAddress {
  /// The resource without its host: `file:/etc/motd`.
  var localName: String { name.isEmpty ? kind : "\(kind):\(name)" }
}

extension Plan {
  /// The user-visible service interruptions, in dependency order.
  var interruptions: [(host: String, text: String)] {
    var byLastStep: [StepID: (host: String, text: String)] = [:]
    for change in pendingChanges {
      if let disruption = change.disruption, let last = change.steps.last {
        byLastStep[last] = (change.address.scope.name, printable(disruption))
      }
    }
    return byLastStep.isEmpty ? [] : graph.steps.compactMap { byLastStep[$0.id] }
  }

  /// The interruptions as lines; consecutive hosts with the same interruption share a line.
  var interruptionLines: [String] {
    var lines: [(hosts: [String], text: String)] = []
    for (host, text) in interruptions {
      let common = text.replacingName(host, with: "\0")
      if common != text, lines.last?.text == common {
        lines[lines.count - 1].hosts.append(host)
      } else {
        lines.append(([host], common))
      }
    }
    return lines.map { $0.text.replacing("\0", with: nameRanges($0.hosts)) }
  }

  /// The changes grouped by scope, with hosts first and the cluster and providers last.
  var changesByScope: [(key: ResourceAddress.Scope, elements: [Change])] {
    let scopes = changes.groups { $0.address.scope }
    let isHost = { (scope: ResourceAddress.Scope) in if case .host = scope { true } else { false } }
    return scopes.filter { isHost($0.key) } + scopes.filter { !isHost($0.key) }
  }
}

extension [Change] {
  /// The number of changes by action or status: `3 to create, 1 deferred`.
  var tally: String {
    filter(\.isDifference).map { change in
      switch change.status {
      case .planned: "to \(change.action.rawValue)"
      case .deferred: "deferred"
      case .refused: "refused"
      }
    }.groups { $0 }.map { "\($0.elements.count) \($0.key)" }.joined(separator: ", ")
  }
}

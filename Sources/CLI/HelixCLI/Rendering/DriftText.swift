import HelixK3s
import HelixModel
import HelixPlan

/// The output of `drift`, which lists the differences and then the resources that could not be compared.
struct DriftText {
  private var plan: Plan

  /// Creates the output for a plan, omitting the kubeconfig because that file is local to the operator's machine.
  init(plan: Plan) {
    self.plan = plan
    self.plan.changes.removeAll { $0.address == .kubeconfig }
  }

  var diagnostics: [Diagnostic] { plan.warnings + plan.refusals }

  /// The output lines, which are empty if all resources were compared and no drift was found.
  var lines: [String] {
    differenceLines + undeclaredLines + uncomparedResourceLines + unreachableHostLines
  }

  /// The lines for what the files do not declare; a task may declare a file that the k3s role does not know.
  private var undeclaredLines: [String] {
    let declared = Set(plan.changes.map(\.address))
    return plan.notes.undeclared.filter { !declared.contains($0.key) }
      .map { printable("\($0.key)  \($0.value)") }.sorted()
  }

  private var differenceLines: [String] {
    let all = plan.changes.filter { $0.action != .none }
    let causes = all.filter { !plan.notes.triggeredChanges.contains($0.address) }
    // If only follow-up changes such as restarts remain, list them. A plan with changes must never print "No drift".
    let shown =
      causes.isEmpty && uncomparedResourceLines.isEmpty && unreachableHostLines.isEmpty
      ? all : causes
    return shown.map { change in
      let label: String? =
        switch change.status {
        case .planned: change.origin.map(ChangeText.description)
        case .deferred: "deferred"
        case .refused: "refused"
        }
      return "\(change.address)  \(printable(change.reason))" + (label.map { "  (\($0))" } ?? "")
    }
  }

  /// The lines for deferred and refused resources on reachable hosts, one per host and reason.
  private var uncomparedResourceLines: [String] {
    let rows = plan.changes.compactMap { change -> (address: ResourceAddress, text: String)? in
      let isUnreachable =
        change.address.host.map { plan.notes.unreachableHosts[$0] != nil } ?? false
      guard change.action == .none, !isUnreachable else { return nil }
      switch change.status {
      case .planned: return nil
      case .deferred(let why): return (change.address, "deferred: \(printable(why.summary))")
      case .refused(let why): return (change.address, "refused: \(printable(why.summary))")
      }
    }
    return rows.groups { [$0.address.scope.name, $0.text] }.map { _, rows in
      let address = rows[0].address
      return "\(rows.count == 1 ? address.description : address.scope.name)  \(rows[0].text)"
    }
  }

  private var unreachableHostLines: [String] {
    let affected = plan.changes.filter { $0.status != .planned }.compactMap(\.address.host)
    return affected.uniqued().compactMap { host in
      plan.notes.unreachableHosts[host].map {
        "\(host)  could not be checked: \(printable($0.summary))"
      }
    }
  }
}

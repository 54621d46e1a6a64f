package import HelixModel
package import HelixPlan
package import HelixSpec

/// The tasks that helix-infra always runs as root, although Ansible would run them as another user.
package struct RootOnlyTasks {
  private let calls: [TaskCall]

  package init(_ tasks: [TaskCall]) {
    let fileModules = Set(
      FileStateResource.module.names + FileContentResource.module.names
        + TemplateFileResource.module.names)
    calls = tasks.filter { $0.become != .root && !fileModules.contains($0.module) }
  }

  /// The queries that determine whether the login user is root.
  ///
  /// The host must be queried because the login user may come from the SSH configuration.
  package var facts: [FactQuery] {
    calls.map(\.host).uniqued().map { FactQuery(Account.fact, on: $0).optional(as: .root) }
  }

  /// Returns one warning per task, even if the task runs on several hosts.
  package func warnings(_ observation: Observation) -> [Diagnostic] {
    calls.filter { call in
      guard let account = observation.value(of: Account.fact, on: call.host) else { return false }
      return call.become != .never || account.isEscalated
    }.map {
      .runsAsRoot(insteadOf: $0.become, because: "\($0.module) requires root", at: $0.location)
    }.uniqued()
  }
}

extension Diagnostic {
  /// Returns the warning that a task runs as root.
  ///
  /// The warning omits the host name, so that the plan shows it only once.
  static func runsAsRoot(
    insteadOf user: Become, because reason: String, alternative: Remedy? = nil,
    at location: SourceLocation
  ) -> Diagnostic {
    var summary = "become: true is missing; the task runs as root anyway"
    var remedy: Remedy =
      "set become: true on the task or its play, and do not set ansible_become to false"
    if case .user(let name) = user {
      summary = "the task runs as root instead of \(name)"
      remedy = "set ansible_become_user: root in the vars of the task"
    }
    return Diagnostic(
      summary, reason: reason, remedy: remedy + (alternative.map { "; or \($0)" } ?? ""),
      at: location, severity: .warning)
  }
}

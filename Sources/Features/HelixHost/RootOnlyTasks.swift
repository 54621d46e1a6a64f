package import HelixModel
package import HelixPlan
package import HelixSpec

/// The tasks that always run as root here, although Ansible would run them as another user.
package struct RootOnlyTasks {
  private let calls: [TaskCall]

  package init(_ tasks: [TaskCall]) {
    let fileModules = Set(
      FileStateResource.module.names + FileContentResource.module.names
        + TemplateFileResource.module.names)
    calls = tasks.filter { $0.become != .root && !fileModules.contains($0.module) }
  }

  /// The facts that show whether the login user is root, which ssh's configuration may decide.
  package var facts: [FactQuery] {
    calls.map(\.host).uniqued().map { FactQuery(Account.fact, on: $0).optional(as: .root) }
  }

  /// Returns one warning for each task, however many hosts it has.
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
  /// Returns the warning for a task that runs as root; it names no host, so that a plan shows it once.
  static func runsAsRoot(
    insteadOf user: Become, because reason: String, alternative: String? = nil,
    at location: SourceLocation
  ) -> Diagnostic {
    var summary = "become: true is missing; the task runs as root anyway"
    var remedy = "set become: true on the task or its play, and do not set ansible_become to false"
    if case .user(let name) = user {
      summary = "the task runs as root instead of \(name)"
      remedy = "set ansible_become_user: root in the vars of the task"
    }
    return Diagnostic(
      summary, reason: reason, remedy: remedy + (alternative.map { "; or \($0)" } ?? ""),
      at: location, severity: .warning)
  }
}

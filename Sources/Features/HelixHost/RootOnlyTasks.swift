package import HelixModel
package import HelixPlan
package import HelixSpec

/// The tasks that need root, although Ansible would run them as another user.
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

  /// Returns one error per task, even if the task runs on several hosts.
  package func refusals(_ observation: Observation) -> [Diagnostic] {
    calls.filter { call in
      guard let account = observation.value(of: Account.fact, on: call.host) else { return false }
      return call.become != .never || account.isEscalated
    }.map {
      .needsRoot(insteadOf: $0.become, because: "\($0.module) requires root", at: $0.location)
    }.uniqued()
  }
}

extension Diagnostic {
  /// Returns the error that a task needs root.
  ///
  /// The error omits the host name, so that the plan shows it only once.
  static func needsRoot(
    insteadOf user: Become, because reason: String, alternative: Remedy? = nil,
    at location: SourceLocation
  ) -> Diagnostic {
    var summary = "the task needs root, but become: true is missing"
    var remedy: Remedy =
      "add the line \"become: true\" to the task or its play, and do not set ansible_become to false"
    if case .user(let name) = user {
      summary = "the task needs root, but runs as \(name)"
      remedy = "add the line \"vars: { ansible_become_user: root }\" to the task"
    }
    var refusal = Diagnostic(
      summary, reason: reason, remedy: remedy + (alternative.map { "; or \($0)" } ?? ""),
      at: location)
    refusal.kind = PermanentRefusal()
    return refusal
  }
}

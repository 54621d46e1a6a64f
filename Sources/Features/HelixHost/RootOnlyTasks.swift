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

  /// Returns the error for each resource whose task does not run as root.
  package func refusals(of resources: some Sequence<any Resource>, _ observation: Observation)
    -> [ResourceAddress: Diagnostic]
  {
    let byHost: [HostName?: [TaskCall]] = Dictionary(grouping: calls, by: \.host)
    var found: [ResourceAddress: Diagnostic] = [:]
    for resource in resources {
      guard
        let call = byHost[resource.address.host]?.first(where: { $0.location == resource.location }
        ),
        call.become != .never
          || observation.value(of: Account.fact, on: call.host)?.isEscalated == true
      else { continue }
      found[resource.address] = .needsRoot(
        insteadOf: call.become, because: "\(call.module) requires root", at: call.location)
    }
    return found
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

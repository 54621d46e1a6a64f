package import HelixModel
package import HelixPlan

/// The state of an ECS target, as reported by AWS.
package struct ECSState: Sendable {
  /// The key of the tag that records which run is using the services.
  ///
  /// The value is a command name and a run ID, such as `drill 1f3a`.
  package static let usageTag = "helix-use"
  /// The tag with the time at which the last drill passed.
  package static let drillTag = "helix-drill-passed"

  package static let drillWhileServingError = Diagnostic(
    "cannot run a drill while the services may be receiving traffic",
    reason: "a drill ends by scaling them to 0", remedy: "fail back first")

  /// The cluster's ARN; nil if the cluster does not exist.
  package var arn: String?
  /// The value of `usageTag`; nil if no run is using the services.
  package var usage: String?
  package var lastDrill: Int?
  /// The desired number of tasks of each service.
  package var desiredTaskCounts: [String: Int] = [:]
  /// The addresses of the load balancer.
  package var addresses: [String] = []

  package var totalTaskCount: Int { desiredTaskCounts.values.reduce(0, +) }

  /// Whether the services may be receiving traffic, because they were started by a failover or manually.
  package var mayServe: Bool { usage.map { !$0.hasPrefix("drill ") } ?? (totalTaskCount > 0) }

  package static func fact(_ template: TargetTemplate) -> Fact<ECSState> {
    Fact<ECSState>(
      "aws-ecs:\(template.name)",
      command: .ecsStateFact(
        cluster: template.name, awsCLI: .awsCLI(region: template.target.region.value)),
      parse: { (answer) throws(Diagnostic) in
        let answers = try AWSCommand.parseResponses(answer, count: 3)
        let tags = (answers[0].mapping?["tags"]?.list ?? []).compactMap(\.mapping)
        func tag(_ key: String) -> String? { tags.first { $0["key"]?.text == key }?["value"]?.text }
        var state = ECSState(
          arn: answers[0].mapping?["arn"]?.text, usage: tag(usageTag),
          lastDrill: tag(drillTag).flatMap { Int($0) })
        for service in (answers[1].list ?? []).compactMap(\.mapping) {
          state.desiredTaskCounts[service["name"]?.text ?? ""] = service["size"]?.scalarText.flatMap
          { Int($0) }
        }
        state.addresses = words(of: answers[2].text ?? "").map { String($0) }
        return state
      }, summary: { "\($0.usage ?? "unused"), \($0.totalTaskCount) tasks" })
  }
}

extension TargetTemplate {
  /// Returns the script that succeeds once a service has the given number of healthy tasks.
  package func serviceStableScript(_ service: String, tasks: Int) -> String {
    renderScript(
      .ecsServiceStable(
        cluster: name, service: service, wanted: tasks, awsCLI: .awsCLI(region: target.region.value)
      ))
  }
}

extension FailoverTarget {
  package var ecsState: Fact<ECSState> { ECSState.fact(template) }

  /// Returns a diagnostic if a drill has started the services and has not stopped them.
  package func unfinishedDrillDiagnostic(_ state: ECSState, _ severity: Diagnostic.Severity)
    -> Diagnostic?
  {
    guard state.usage != nil, !state.mayServe else { return nil }
    return Diagnostic(
      "a drill at \(target.name.value) is running or was interrupted",
      reason: "its tasks are billed until it ends",
      remedy: "if it was interrupted, complete it: \(.drill(target.name.value))",
      severity: severity)
  }

  /// A problem for each service whose load balancer port is already used by another service.
  ///
  /// It is an error if `dns` or `public-port` shows that the service is meant to be behind the load balancer.
  package var portConflicts: [Diagnostic] {
    var used = Set(template.listeners.keys)
    return target.services.compactMap { service -> Diagnostic? in
      guard let port = service.publicPort ?? service.port, let first = template.listeners[port],
        first != service.name
      else { return nil }
      var free = 8080
      while !used.insert(free).inserted { free += 1 }
      return Diagnostic(
        "service \(service.name) gets no traffic from the load balancer",
        reason: "its port \(port) leads to service \(first)",
        remedy:
          "give it another port, such as \"public-port: \(free)\", and apply a playbook with the role \(AWSFailoverRole.role.name)",
        at: target.name.location,
        severity: target.dns == nil && service.publicPort == nil ? .warning : .error)
    }
  }

  /// The port conflicts as warnings, because they must not keep the other services from starting in an outage.
  package var portConflictWarnings: [Diagnostic] {
    portConflicts.map { conflict in
      var warning = conflict
      warning.severity = .warning
      return warning
    }
  }
}

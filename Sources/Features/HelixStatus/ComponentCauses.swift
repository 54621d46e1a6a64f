import HelixModel

/// Finds the root causes of unready components by following their dependencies.
struct ComponentCauses {
  /// The reasons that Flux reports while an object waits for a dependency (fluxcd/pkg apis/meta/conditions.go,
  /// kustomize-controller).
  private static let waitingReasons: Set<String> = ["DependencyNotReady", "SourceNotReady"]
  private static let progressReasons: Set<String> = ["Progressing", "ProgressingWithRetry"]
  /// The restart count at which a chart's installer causes a warning.
  ///
  /// The install Job itself allows 1,000 restarts.
  static let restartWarningThreshold = 2

  private let states: [String: ComponentState]
  private let orderedKeys: [String]

  init(_ components: [ComponentState]) {
    states = Dictionary(components.map { ($0.key, $0) }, uniquingKeysWith: { first, _ in first })
    orderedKeys = components.map(\.key)
  }

  /// The summary of all components, or nil if the cluster has no components.
  var report: StatusReport.Components? {
    guard !orderedKeys.isEmpty else { return nil }
    let notReady = orderedKeys.filter { !isReady($0) }
    let causes = notReady.compactMap { key -> StatusReport.Component? in
      guard let state = states[key], let phase = rootCauseState(state) else { return nil }
      return StatusReport.Component(
        kind: state.kind, namespace: state.namespace, name: state.name, state: phase,
        message: message(state),
        holdsUp: notReady.count { $0 != key && hasDependencyPath(from: $0, to: key) },
        revision: state.revision,
        offered: state.kind != "Kustomization"
          ? nil
          : state.dependencies.compactMap { states[$0] }.first { $0.kind.hasSuffix("Repository") }?
            .revision, isK3sChart: state.isK3sChart,
        isRetrying: phase == .working && isRetrying(state))
    }
    return StatusReport.Components(
      total: orderedKeys.count, ready: orderedKeys.count - notReady.count,
      causes: causes.sorted { ($0.state.rank, -$0.holdsUp) < ($1.state.rank, -$1.holdsUp) })
  }

  private func isReady(_ key: String) -> Bool {
    guard let state = states[key] else { return true }
    return !state.isSuspended && state.isReady == true
  }

  /// Returns the keys of the dependencies that can explain why a component is not ready.
  ///
  /// Flux checks a dependency's status, not whether it is suspended (fluxcd/kustomize-controller, `checkDependencies`).
  private func blockers(of key: String) -> [String] {
    guard let state = states[key] else { return [] }
    let isWaiting: Bool = Self.waitingReasons.contains(state.reason)
    return state.dependencies.filter { other in
      guard let dependency = states[other], dependency.isReady != true else { return false }
      return !dependency.isSuspended || dependency.isReady == false || isWaiting
    }
  }

  /// Returns the component's state, or nil if another component is the cause.
  private func rootCauseState(_ state: ComponentState) -> StatusReport.Component.State? {
    if state.isSuspended { return .suspended }
    // The members of a cycle must not hide each other.
    let isBlocked = blockers(of: state.key).contains { !hasDependencyPath(from: $0, to: state.key) }
    guard !isBlocked else { return nil }
    if state.isStalled { return .failed }
    // Flux retries forever, even if the dependency does not exist.
    if Self.waitingReasons.contains(state.reason) { return .working }
    // A HelmRelease or k3s chart counts as failed only after it stalls. Other kinds are retried forever, so
    // `Ready=False` already counts as a failure.
    let failsOnlyWhenStalled = state.isK3sChart || state.kind == "HelmRelease"
    return state.isReady == false && !failsOnlyWhenStalled
      && !Self.progressReasons.contains(state.reason)
      ? .failed : .working
  }

  /// Returns whether a controller retries the component after an error.
  ///
  /// Some errors, such as a missing `valuesFrom` Secret, never stall a HelmRelease (fluxcd/helm-controller,
  /// `reconcileRelease`).
  private func isRetrying(_ state: ComponentState) -> Bool {
    if state.isK3sChart { return state.restarts >= Self.restartWarningThreshold }
    return state.hasError && !Self.waitingReasons.union(Self.progressReasons).contains(state.reason)
  }

  private func message(_ state: ComponentState) -> String {
    if state.restarts >= Self.restartWarningThreshold {
      return "its installer was restarted \(state.restarts) times"
    }
    return state.message.isEmpty ? state.reason : state.message
  }

  private func hasDependencyPath(from key: String, to cause: String) -> Bool {
    var seen: Set<String> = [key]
    var next = blockers(of: key)
    while let other = next.popLast() {
      if other == cause { return true }
      if seen.insert(other).inserted { next += blockers(of: other) }
    }
    return false
  }
}

extension StatusReport {
  /// The objects that the Flux and k3s controllers install.
  package struct Components: Sendable, Hashable, Encodable {
    package var total: Int
    package var ready: Int
    /// The components that are root causes, most severe first.
    ///
    /// The components blocked by them are counted but not listed.
    package var causes: [Component]
  }

  package struct Component: Sendable, Hashable, Encodable {
    package enum State: String, Sendable, Hashable, Encodable, CaseIterable {
      case failed, working, suspended

      fileprivate var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }
    }

    package var kind: String
    package var namespace: String
    package var name: String
    package var state: State
    package var message: String
    /// The number of other unready components that depend on this one.
    package var holdsUp: Int
    /// The applied revision.
    package var revision: String?
    /// The revision available from the component's source.
    package var offered: String?
    var isK3sChart = false
    /// Whether a controller retries the component after an error.
    var isRetrying = false

    private enum CodingKeys: String, CodingKey {
      case kind, namespace, name, state, message, holdsUp, revision, offered
    }

    /// The name in messages, for example `HelmRelease shop/web`.
    package var title: String { "\(kind) \(namespace)/\(name)" }
  }
}

extension HealthChecks {
  /// An error for each failed component, and a warning for each that is being retried.
  var componentProblems: [Diagnostic] {
    (report.components?.causes ?? []).filter { $0.state == .failed || $0.isRetrying }.map { cause in
      let hasFailed = cause.state == .failed
      let others =
        cause.holdsUp == 0
        ? "" : "; it blocks \(cause.holdsUp) other component\(cause.holdsUp == 1 ? "" : "s")"
      return Diagnostic(
        "\(cause.title) \(hasFailed ? "has failed" : "is being retried")",
        reason: cause.message + others, remedy: remedy(cause),
        severity: hasFailed ? .error : .warning)
    }
  }

  private func remedy(_ cause: StatusReport.Component) -> Remedy {
    let namespaceFlag = "-n \(cause.namespace)"
    switch cause.kind {
    case "HelmRelease":
      return
        "fix the reported error, then run:"
        + " \(.shell("flux reconcile helmrelease \(cause.name) \(namespaceFlag) --reset"))"
    case "HelmChart" where cause.isK3sChart:
      return "check the installer's logs: "
        + kubectl("\(namespaceFlag) logs job/helm-install-\(cause.name)")
    case "HelmChart":
      return "check its events: "
        + kubectl("\(namespaceFlag) describe helmcharts.source.toolkit.fluxcd.io \(cause.name)")
    default:
      return "check its status and events: "
        + kubectl("\(namespaceFlag) describe \(cause.kind.lowercased()) \(cause.name)")
    }
  }
}

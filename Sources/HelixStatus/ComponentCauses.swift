import HelixModel

/// Finds what holds up the rest among things that wait for each other.
struct ComponentCauses {
  /// Reasons of Flux for what only waits (fluxcd/pkg apis/meta/conditions.go, kustomize-controller).
  private static let waiting: Set<String> = ["DependencyNotReady", "SourceNotReady"]
  private static let progress: Set<String> = ["Progressing", "ProgressingWithRetry"]
  /// Restarts of a chart's installer that cause a warning; its Job allows a thousand.
  static let manyRestarts = 2

  private let states: [String: ComponentState]
  private let order: [String]

  init(_ components: [ComponentState]) {
    states = Dictionary(components.map { ($0.key, $0) }, uniquingKeysWith: { first, _ in first })
    order = components.map(\.key)
  }

  /// Nil where nothing is installed by controllers.
  var report: StatusReport.Components? {
    guard !order.isEmpty else { return nil }
    let open = order.filter { !isReady($0) }
    let causes = open.compactMap { key -> StatusReport.Component? in
      guard let state = states[key], let phase = phase(state) else { return nil }
      return StatusReport.Component(
        kind: state.kind, namespace: state.namespace, name: state.name, state: phase,
        message: message(state), holdsUp: open.count { $0 != key && leads(from: $0, to: key) },
        revision: state.revision,
        offered: state.kind != "Kustomization"
          ? nil
          : state.needs.compactMap { states[$0] }.first { $0.kind.hasSuffix("Repository") }?
            .revision, isK3sChart: state.isK3sChart, isRetried: state.restarts >= Self.manyRestarts)
    }
    return StatusReport.Components(
      total: order.count, ready: order.count - open.count,
      causes: causes.sorted { ($0.state.rank, -$0.holdsUp) < ($1.state.rank, -$1.holdsUp) })
  }

  private func isReady(_ key: String) -> Bool {
    guard let state = states[key] else { return true }
    return !state.isSuspended && state.isReady == true
  }

  /// How it is by itself; nil for what only waits for others.
  private func phase(_ state: ComponentState) -> StatusReport.Component.State? {
    if state.isSuspended { return .suspended }
    let isHeldUp = state.needs.contains { $0 != state.key && !isReady($0) }
    if state.isStalled { return isHeldUp ? nil : .failed }
    guard !isHeldUp, !Self.waiting.contains(state.reason) else { return nil }
    // A HelmRelease is tried again until it stalls; others are retried for ever.
    let isRetried = state.isK3sChart || state.kind == "HelmRelease"
    return state.isReady == false && !isRetried && !Self.progress.contains(state.reason)
      ? .failed : .working
  }

  private func message(_ state: ComponentState) -> String {
    if state.restarts >= Self.manyRestarts {
      return "its installer was restarted \(state.restarts) times"
    }
    return state.message.isEmpty ? state.reason : state.message
  }

  private func leads(from key: String, to cause: String) -> Bool {
    var seen: Set<String> = [key]
    var next = states[key]?.needs ?? []
    while let other = next.popLast() {
      if other == cause { return true }
      guard seen.insert(other).inserted, !isReady(other) else { continue }
      next += states[other]?.needs ?? []
    }
    return false
  }
}

extension StatusReport {
  /// What controllers of Flux and k3s install.
  package struct Components: Sendable, Hashable, Encodable {
    package var total: Int
    package var ready: Int
    /// What is not ready by itself, the worst first; what waits for it is only counted.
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
    /// How many others are not ready because of it.
    package var holdsUp: Int
    /// The revision that is applied, and the one that its source has.
    package var revision: String?
    package var offered: String?
    var isK3sChart = false
    /// Whether its installer keeps restarting.
    var isRetried = false

    private enum CodingKeys: String, CodingKey {
      case kind, namespace, name, state, message, holdsUp, revision, offered
    }

    /// `HelmRelease shop/web`.
    package var title: String { "\(kind) \(namespace)/\(name)" }
  }
}

extension HealthChecks {
  /// An error for each failed component, and a warning for each chart whose installer keeps restarting.
  var components: [Diagnostic] {
    (report.components?.causes ?? []).filter { $0.state == .failed || $0.isRetried }.map { cause in
      let hasFailed = cause.state == .failed
      let others = cause.holdsUp == 0 ? "" : "; \(cause.holdsUp) others wait for it"
      return Diagnostic(
        "\(cause.title) \(hasFailed ? "has failed" : "is being retried")",
        reason: cause.message + others, remedy: remedy(cause),
        severity: hasFailed ? .error : .warning)
    }
  }

  private func remedy(_ cause: StatusReport.Component) -> String {
    let place = "-n \(cause.namespace)"
    switch cause.kind {
    case "HelmRelease":
      return "mend what it says, then: flux reconcile helmrelease \(cause.name) \(place) --reset"
    case "HelmChart" where cause.isK3sChart:
      return "see what it says: kubectl \(place) logs job/helm-install-\(cause.name)"
    case "HelmChart":
      return "see its events: kubectl \(place) describe helmcharts.source.toolkit.fluxcd.io"
        + " \(cause.name)"
    default:
      return "see what it says: kubectl \(place) describe \(cause.kind.lowercased()) \(cause.name)"
    }
  }
}

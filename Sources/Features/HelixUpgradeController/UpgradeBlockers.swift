import HelixKubernetes
import HelixModel
import HelixPlan

/// The objects that can explain a stalled upgrade: upgrade Job pods and blocking disruption budgets.
package struct UpgradeBlockers: Sendable, Hashable {
  /// A pod of an upgrade Job.
  struct Pod: Sendable, Hashable {
    var name: String
    var job: String
    var node: String
    var phase: String
    /// The creation timestamp, which sorts chronologically as text.
    var created: String
    /// The containers in the order in which they run.
    var containers: [Container]
    /// The pod's last log line, which is read only for the newest failed pod.
    var lastLine: String?
  }

  /// The state of a container.
  struct Container: Sendable, Hashable {
    var name: String
    var image: String
    /// The container's waiting or termination reason, such as `ImagePullBackOff` or `Completed`.
    ///
    /// The reason is empty while the container is running.
    var reason: String
    /// The exit code; nil until the container terminates.
    var exitCode: Int?
    /// The last line of the container's termination message.
    var message: String?
  }

  /// A PodDisruptionBudget that currently allows no disruption.
  struct Budget: Sendable, Hashable {
    var name: String
    /// The current and required numbers of healthy pods, such as `2 of 2`.
    var pods: String
  }

  var pods: [Pod]
  var budgets: [Budget]
  /// The names of the nodes whose Job has completed without restarting k3s, by UpgradePlan.
  var unrestartedNodes: [String: Set<String>] = [:]

  static let none = UpgradeBlockers(pods: [], budgets: [])

  static let fact = Fact<UpgradeBlockers>(
    "upgrade-trouble", command: command, parse: parse,
    summary: { "\($0.pods.count) pods, \($0.budgets.count) budgets" })

  private static let command: Script = .readUpgradeBlockers(podRows: podRow, budgetRows: budgetRow)

  private static let podRow =
    #"{range .items[*]}pod {.metadata.name}{"\t"}{.metadata.labels.job-name}{"\t"}"#
    + #"{.spec.nodeName}{"\t"}{.status.phase}{"\t"}{.metadata.creationTimestamp}{"\t"}"#
    + containerStateJSONPath(".status.initContainerStatuses[*]")
    + containerStateJSONPath(".status.containerStatuses[*]")
    + #"{"\n"}{end}"#

  /// Returns a jsonpath that prints each container's name, image and state.
  ///
  /// The state is printed as JSON, because its message can span several lines.
  private static func containerStateJSONPath(_ path: String) -> String {
    #"{range \#(path)}{.name}{"\t"}{.image}{"\t"}{.state}{"\t"}{end}"#
  }

  private static let budgetRow =
    #"{range .items[*]}budget {.metadata.namespace}/{.metadata.name}{"\t"}"#
    + #"{.status.disruptionsAllowed}{"\t"}{.status.currentHealthy}{"\t"}{.status.desiredHealthy}"#
    + #"{"\t"}{.spec.selector}{"\n"}{end}"#

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> UpgradeBlockers {
    var blockers = UpgradeBlockers.none
    var logs: [String: [String]] = [:]
    let lines = FactLines(answer.output)
    for cells in lines.rows("pod") where cells.count >= 6 { blockers.pods.append(try Pod(cells)) }
    for cells in lines.rows("log") where cells.count >= 2 {
      logs[cells[0], default: []].append(cells[1...].joined(separator: " "))
    }
    for cells in lines.rows("budget")
    where cells.count == 5 && cells[1] == "0"
      && !cells[4].contains(DisruptionBudgets.longhornSelectorText)
    {
      blockers.budgets.append(Budget(name: cells[0], pods: "\(cells[2]) of \(cells[3])"))
    }
    for cells in lines.rows("unrestarted") where cells.count == 2 {
      blockers.unrestartedNodes[cells[0], default: []].insert(cells[1])
    }
    for index in blockers.pods.indices {
      blockers.pods[index].lastLine = lastLine(of: logs[blockers.pods[index].name] ?? [])
    }
    blockers.pods.sort { ($0.created, $0.name) < ($1.created, $1.name) }
    blockers.budgets.sort { $0.name < $1.name }
    return blockers
  }

  /// Returns the last non-empty line, ignoring shell trace lines that start with `+`.
  fileprivate static func lastLine(of lines: [String]) -> String? {
    lines.map { line in words(of: line).joined(separator: " ") }
      .last { !$0.isEmpty && !$0.hasPrefix("+ ") }
  }
}

// MARK: - Pods

extension UpgradeBlockers.Pod {
  fileprivate init(_ cells: [String]) throws(Diagnostic) {
    self.init(
      name: cells[0], job: cells[1], node: cells[2], phase: cells[3], created: cells[4],
      containers: [])
    for start in stride(from: 5, to: cells.count - 2, by: 3) {
      containers.append(try UpgradeBlockers.Container(Array(cells[start..<start + 3])))
    }
  }

  /// The cause of a failure, such as `upgrade exited with status 1: …`; nil unless the pod has failed.
  var failure: String? {
    guard phase == "Failed" else { return nil }
    let failed = containers.first { ($0.exitCode ?? 0) != 0 }
    let end = failed.map { "\($0.name) exited with status \($0.exitCode ?? 0)" }
    return [end, failed?.message ?? lastLine].compactMap(\.self).joined(separator: ": ")
  }
}

extension UpgradeBlockers.Container {
  fileprivate init(_ cells: [String]) throws(Diagnostic) {
    let states = try json(cells[2])?.mapping
    let waiting = states?["waiting"]?.mapping
    let ended = states?["terminated"]?.mapping
    let lines = (ended?["message"]?.text ?? "").split(whereSeparator: \.isNewline).map(String.init)
    self.init(
      name: cells[0], image: cells[1], reason: (waiting ?? ended)?["reason"]?.text ?? "",
      exitCode: ended?["exitCode"]?.scalarText.flatMap { Int($0) },
      message: UpgradeBlockers.lastLine(of: lines))
  }
}

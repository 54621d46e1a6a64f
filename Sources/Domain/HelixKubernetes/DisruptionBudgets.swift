import HelixModel
package import HelixPlan

/// The PodDisruptionBudgets that currently block evictions, and the pods in their namespaces.
package struct DisruptionBudgets: Sendable, Hashable {
  struct Budget: Sendable, Hashable {
    var namespace: String
    var name: String
    /// The selector as the API returns it.
    var selector: YAMLNode
    /// Whether unready pods can be evicted even when the budget is exhausted.
    var allowsUnreadyEviction: Bool
  }

  struct Pod: Sendable, Hashable {
    var namespace: String
    var name: String
    var node: String
    var labels: [String: String]
    var isReady: Bool
  }

  var budgets: [Budget]
  /// The running pods that a budget can protect, excluding terminating, static and DaemonSet pods.
  var pods: [Pod]

  /// Returns the budgets that block evictions from a node, each with the affected pods, sorted by name.
  package func blockingBudgets(on node: String) -> [(budget: String, pods: [String])] {
    let nodePods = pods.filter { $0.node == node }
    return budgets.compactMap { budget in
      let selector = LabelSelector(budget.selector.mapping)
      let covered = nodePods.filter {
        $0.namespace == budget.namespace && selector.selects($0.labels)
          && ($0.isReady || !budget.allowsUnreadyEviction)
      }
      guard !covered.isEmpty else { return nil }
      return ("\(budget.namespace)/\(budget.name)", covered.map(\.name).sorted())
    }.sorted { $0.budget < $1.budget }
  }
}

// MARK: - Fact

extension DisruptionBudgets {
  package static let fact = Fact<DisruptionBudgets?>(
    "k3s-evictions",
    command: .evictionsFact,
    parse: parse, summary: { $0.map(\.summary) ?? "no response" })

  /// The selector substring that identifies the budgets for Longhorn's instance manager pods.
  ///
  /// These budgets do not block a drain, because Longhorn deletes them once all other pods have left the node
  /// (longhorn-manager controller/instance_manager_controller.go).
  package static let longhornSelectorText = #""longhorn.io/component":"instance-manager""#
  /// A label selector that excludes Longhorn's instance manager pods.
  package static let nonLonghornPodSelector = "longhorn.io/component!=instance-manager"

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> DisruptionBudgets? {
    let lines = answer.output.split(separator: "\n")
    if lines.last == "silent" { return nil }
    guard lines.last == "answered" else {
      throw Diagnostic(
        "cannot read the PodDisruptionBudgets", reason: "the host's output is incomplete")
    }
    var result = DisruptionBudgets(budgets: [], pods: [])
    for line in lines {
      let cells = line.split(separator: "\t", omittingEmptySubsequences: false).map(String.init)
      switch (cells[0], cells.count) {
      case ("budget", 4...):
        result.budgets.append(
          Budget(
            namespace: cells[1], name: cells[2], selector: try parseObject(cells[3]),
            allowsUnreadyEviction: cells.last == "allows-unready"))
      case ("pod", 7...) where cells[4] == "Running" && !["DaemonSet", "Node"].contains(cells[5]):
        let isTerminating = cells.count > 8 && !cells[8].isEmpty
        if isTerminating { continue }
        result.pods.append(
          Pod(
            namespace: cells[1], name: cells[2], node: cells[3],
            labels: stringFields(try parseObject(cells[6])),
            isReady: cells.count > 7 && cells[7] == "True"))
      default: break
      }
    }
    return result
  }

  private static func parseObject(_ text: String) throws(Diagnostic) -> YAMLNode {
    try JSONReader.read(text.isEmpty ? "{}" : text, as: "the API response")
  }

  // Lists only blocking budgets and their nodes, because other pods change all the time.
  private var summary: String {
    let nodes = Set(pods.map(\.node)).sorted()
    let blocking = nodes.flatMap { node in
      blockingBudgets(on: node).map { "\($0.budget) on \(node)" }
    }
    return blocking.isEmpty ? "no blocking budgets" : blocking.joined(separator: ", ")
  }
}

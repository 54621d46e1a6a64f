import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// The conditions of a node, and why it is cordoned.
struct NodeSummary: Sendable, Hashable {
  /// Whether the node is labelled as a server.
  var isServer: Bool
  var isCordoned: Bool
  /// The purpose for which helix-infra cordoned the node, such as `upgrade`; nil if helix-infra did not cordon it.
  var cordonPurpose: String?
  /// The node's active problem conditions, such as `DiskPressure`.
  var pressures: [String]
  /// The hash in each of the node's UpgradePlan labels, by plan name.
  var planHashes: [String: String]
  /// The reason and message of the `Ready` condition.
  var reason: String
  var message: String
  /// The addresses to which flannel on other nodes sends the traffic for this node's pods.
  var flannelAddresses: [IPAddress] = []

  private static let pressureTypes = [
    "DiskPressure", "MemoryPressure", "PIDPressure", "NetworkUnavailable",
  ]

  static let template =
    #"{range .items[?(@.kind=="Node")]}node{"\t"}{.metadata.name}{"\t"}{.spec.unschedulable}{"\t"}"#
    + #"{.metadata.labels}{"\t"}{.metadata.annotations.\#(CordonAnnotation.path)}{"\t"}"#
    + pressureTypes.map { #"{.status.conditions[?(@.type=="\#($0)")].status}{"\t"}"# }.joined()
    + #"{.status.conditions[?(@.type=="Ready")].reason}{"\t"}"#
    + #"{.status.conditions[?(@.type=="Ready")].message}{"\n"}\#(flannelRow){end}"#

  private static let flannelRow =
    #"flannel{"\t"}{.metadata.name}{"\t"}"#
    + #"{.metadata.annotations.flannel\.alpha\.coreos\.com/public-ip}{"\t"}"#
    + #"{.metadata.annotations.flannel\.alpha\.coreos\.com/public-ipv6}{"\n"}"#

  static func read(_ rows: [[Substring]]) -> [String: NodeSummary] {
    var conditions: [String: NodeSummary] = [:]
    for row in rows where row.first == "node" && row.count >= 8 + pressureTypes.count {
      let pressures = zip(pressureTypes, row[6...]).filter { $1 == "True" }.map(\.0)
      let rest = row[(6 + pressureTypes.count)...]
      conditions[String(row[2])] = NodeSummary(
        isServer: row[1] == "server", isCordoned: row[3] == "true",
        cordonPurpose: row[5].isEmpty ? nil : String(row[5]), pressures: pressures,
        planHashes: parseHashes(row[4]), reason: String(rest.first ?? ""),
        message: rest.dropFirst().joined(separator: " "))
    }
    for row in rows where row.first == "flannel" && row.count == 4 {
      conditions[String(row[1])]?.flannelAddresses = row[2...].compactMap { IPAddress($0) }
    }
    return conditions
  }

  private static func parseHashes(_ text: Substring) -> [String: String] {
    let pairs = text.split(separator: " ").map { $0.split(separator: ":", maxSplits: 1) }
    return Dictionary(
      pairs.filter { $0.count == 2 }.map { (String($0[0]), String($0[1])) },
      uniquingKeysWith: { first, _ in first })
  }
}

/// A host's disk space for k3s, and the restart counts of its k3s services.
struct HostVitals: Sendable, Hashable {
  /// The size in bytes of the file system for the k3s data directory, even if that directory does not exist yet.
  var totalBytes: Int?
  var freeBytes: Int?
  var mountPoint: String?
  /// The number of automatic restarts by systemd since the last explicit start, by service name.
  var restarts: [String: Int]

  static let fact = Fact<HostVitals>(
    "host-vitals", command: .hostVitals,
    setup: unitCache, parse: parse,
    summary: { vitals in
      vitals.restarts.sorted { $0.key > $1.key }
        .map { "\($0.key) restarted \($0.value) times" }.joined(separator: ", ")
    })

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> HostVitals {
    let lines = FactLines(answer.output)
    guard lines.has("asked") else {
      throw Diagnostic("the host did not report its free disk space", reason: "incomplete response")
    }
    var restarts: [String: Int] = [:]
    for line in lines.all("restarts") {
      let cells = words(of: line)
      guard cells.count == 2 else { continue }
      restarts[cells[0]] = Int(cells[1])
    }
    return HostVitals(
      totalBytes: lines.number("total").map { $0 << 10 },
      freeBytes: lines.number("free").map { $0 << 10 }, mountPoint: lines["mount"],
      restarts: restarts)
  }
}

/// A one-line summary of an UpgradePlan's progress.
package struct UpgradePlanState: Sendable, Hashable, Encodable {
  package var namespace: String
  package var name: String
  /// The target version, formatted as an image tag; nil until it is resolved.
  package var version: String?
  /// The nodes that are being upgraded.
  package var applying: [String]
  /// The number of nodes that the plan has upgraded.
  package var done: Int
  /// The reason that the target version cannot be resolved, if any.
  package var complaint: String?

  /// The hash with which the controller labels upgraded nodes.
  var hash: String?

  private enum CodingKeys: String, CodingKey {
    case namespace, name, version, applying, done, complaint
  }

  static let template =
    #"{range .items[?(@.kind=="Plan")]}plan{"\t"}{.metadata.namespace}{"\t"}{.metadata.name}{"\t"}"#
    + #"{.spec.version}{"\t"}{.status.latestVersion}{"\t"}{.status.latestHash}{"\t"}"#
    + #"{.status.applying[*]}{"\t"}"#
    + #"{.status.conditions[?(@.type=="LatestResolved")].status}{"\t"}"#
    + #"{.status.conditions[?(@.type=="LatestResolved")].message}{"\n"}{end}"#

  static func read(_ rows: [[Substring]]) -> [UpgradePlanState] {
    rows.compactMap { row in
      guard row.first == "plan", row.count >= 9 else { return nil }
      let version = [row[4], row[3]].first { !$0.isEmpty }.map(String.init)
      let complaint = row[8...].joined(separator: " ")
      return UpgradePlanState(
        namespace: String(row[1]), name: String(row[2]), version: version,
        applying: row[6].split(separator: " ").map(String.init), done: 0,
        complaint: row[7] == "False" ? complaint : nil,
        hash: row[5].isEmpty ? nil : String(row[5]))
    }
  }
}

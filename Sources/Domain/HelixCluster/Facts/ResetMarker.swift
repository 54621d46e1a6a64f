import HelixModel
package import HelixPlan

/// The line that `reset` leaves on each server, so that no operator takes the cluster for a lost one.
package struct ResetMarker: Sendable, Hashable {
  private static let path: String = "\(HostPaths.state)/resets"

  package let cluster: String
  /// The time of the reset, in seconds since 1970.
  package let time: Int
  /// The hash of the cluster's CA.
  package let ca: String

  package static let fact = Fact<[ResetMarker]>(
    "k3s-resets", command: "[ ! -f \(path) ] || cat \(path)",
    parse: { (answer) throws(Diagnostic) in
      plainLines(answer.output).map { words(of: $0) }.compactMap {
        (cells: [String]) -> ResetMarker? in
        guard cells.count == 3, let time = Int(cells[1]) else { return nil }
        return ResetMarker(cluster: cells[0], time: time, ca: cells[2])
      }
    }, summary: { "\($0.count) resets" })

  package static func write(for cluster: String, ca: String?) -> Instruction {
    .run(
      titled: "record the reset",
      """
      mkdir -p \(HostPaths.state)
      printf '%s %s %s\\n' \(shellQuoted(cluster)) "$(date +%s)" \(shellQuoted(ca ?? "-")) >>\(path)
      """)
  }
}

package import HelixModel

/// The advice for a cause that a failing script reports, with a line `helix-cause: NAME WORD…`.
///
/// A script gives no advice itself, because it knows neither the user's command nor the inventory.
package struct ReportedCause: Sendable {
  package let name: String
  package let remedy: @Sendable (_ words: [String], _ host: HostName) -> Remedy

  package init(_ name: String, remedy: @escaping @Sendable ([String], HostName) -> Remedy) {
    self.name = name
    self.remedy = remedy
  }
}

extension [ReportedCause] {
  /// Returns the advice for the last known cause in a script's output.
  package func remedy(for lines: [String], on host: HostName) -> Remedy? {
    for line in lines.reversed() where line.isReportedCause {
      let words = line.split(separator: " ").dropFirst().map { String($0) }
      guard let cause = first(where: { $0.name == words.first }) else { continue }
      return cause.remedy([String](words.dropFirst()), host)
    }
    return nil
  }
}

extension String {
  package var isReportedCause: Bool { hasPrefix("helix-cause: ") }
}

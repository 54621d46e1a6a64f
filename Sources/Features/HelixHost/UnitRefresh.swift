import HelixModel
import HelixPlan

/// The action that makes a running unit load changed files; the raw value is the systemctl command.
enum UnitRefresh: String {
  case restart, reload

  /// The systemd property that records when the unit last loaded its files.
  private var timestampProperty: String {
    self == .restart ? "ActiveEnterTimestamp" : "StateChangeTimestamp"
  }

  /// Returns a fact listing the files modified since the unit last loaded them.
  func newerFiles(among files: [String], of unit: String) -> Fact<[String]> {
    let stamp = UnitState.oneshotMarkerPath(of: unit)
    return Fact(
      "unit-files:\(rawValue) \(unit) \(files.joined(separator: " "))",
      command: .serviceFilesFact(
        name: unit, property: timestampProperty, arguments: [stamp] + files),
      parse: { answer throws(Diagnostic) in
        let lines = FactLines(answer.output)
        let time = lines["loaded"].flatMap { $0 == "n/a" ? nil : $0 }
        let loaded = time.flatMap(Self.parseTimestamp)
        guard answer.status == 0, time == nil || loaded != nil else {
          throw Diagnostic(
            "cannot determine whether \(unit) has loaded its current files",
            reason: answer.status == 0
              ? "systemd reported the time \"\(time ?? "")\" in an unknown format"
              : "systemctl show or stat exited with status \(answer.status)",
            remedy: "set helix_engine: ansible in the play's vars to \(rawValue) it on every run")
        }
        let modified = lines.all("modified").compactMap { line -> (path: String, time: Int)? in
          let words = line.split(separator: " ", maxSplits: 1)
          guard words.count == 2, let time = Int(words[0]) else { return nil }
          return (String(words[1]), time)
        }
        let completed = modified.first { $0.path == stamp }?.time
        guard let since = [loaded, completed].compactMap(\.self).max() else { return [] }
        return modified.filter { $0.time > since }.map(\.path)
      },
      summary: {
        $0.isEmpty
          ? "no newer files" : "\($0.joined(separator: ", ")) changed since the service loaded them"
      })
  }

  /// Converts a timestamp such as `Sat 2026-12-26 09:33:31 UTC` to seconds since 1970.
  ///
  /// `systemctl --timestamp=unix` requires systemd 251, which Ubuntu 22.04 lacks.
  private static func parseTimestamp(_ timestamp: String) -> Int? {
    let words = timestamp.split(separator: " ")
    guard words.count >= 3, timestamp.hasSuffix(" UTC") else { return nil }
    return UTCTimestamp.seconds("\(words[words.count - 3])T\(words[words.count - 2])")
  }
}

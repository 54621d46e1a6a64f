import HelixSpec

/// The new config.yaml of several nodes as one text, with one line for each setting that fits.
struct NewConfigText {
  /// The lines of each node's file.
  let files: [(host: String, lines: [String])]

  var lines: [String] {
    let settings = files.flatMap { file in
      Self.settings(in: file.lines).map { (host: file.host, lines: $0) }
    }
    return settings.groups { Self.key(of: $0.lines) }.sorted { $0.key < $1.key }.flatMap {
      key, settings in
      let shown =
        Self.folded(settings.map(\.lines)).map { [(lines: $0, hosts: settings.map(\.host))] }
        ?? settings.groups(by: \.lines).map { (lines: $0.key, hosts: $0.elements.map(\.host)) }
      let isPlain = settings.flatMap(\.lines).allSatisfy { !$0.contains(",") && !$0.contains("#") }
      return shown.flatMap {
        annotated(isPlain ? Self.inFlowStyle($0.lines) : $0.lines, key, $0.hosts)
      }
    }
  }

  private static func key(of setting: [String]) -> String {
    String(setting[0].prefix { $0 != ":" })
  }

  /// Splits a file into its top-level settings.
  private static func settings(in lines: [String]) -> [[String]] {
    lines.reduce(into: []) { settings, line in
      if line.hasPrefix(" "), !settings.isEmpty {
        settings[settings.count - 1].append(line)
      } else {
        settings.append([line])
      }
    }
  }

  /// Merges the nodes' values; nil unless each line is either the same on all nodes or different on each.
  private static func folded(_ settings: [[String]]) -> [String]? {
    guard settings.allSatisfy({ $0.count == settings[0].count }) else { return nil }
    let columns = settings[0].indices.map { index in settings.map { $0[index] }.uniqued() }
    guard columns.allSatisfy({ $0.count == 1 || $0.count == settings.count }) else { return nil }
    return columns.map { variants($0, limit: .max) }
  }

  /// Puts a list on one line, if it fits.
  private static func inFlowStyle(_ setting: [String]) -> [String] {
    let items = setting.dropFirst()
    guard !items.isEmpty, items.allSatisfy({ $0.hasPrefix("  - ") }) else { return setting }
    let line = "\(setting[0]) [\(items.map { $0.dropFirst(4) }.joined(separator: ", "))]"
    return line.count <= PlanText.width - 8 ? [line] : setting
  }

  /// Adds a comment to a setting that only some nodes have, or that `apply` refuses to change later.
  private func annotated(_ setting: [String], _ key: String, _ hosts: [String]) -> [String] {
    let procedure = K3sFlags[key]?.procedure
    let isOnlyServer = files.count == 1 && !files[0].lines.contains { $0.hasPrefix("server:") }
    let isFixed = procedure != nil && !(procedure == .outage && isOnlyServer)
    let notes = [
      hosts.count < files.count ? "on \(nameRanges(hosts))" : nil,
      isFixed ? "cannot be changed later" : nil,
    ].compactMap(\.self)
    guard !notes.isEmpty else { return setting }
    return ["\(setting[0])  # \(notes.joined(separator: "; "))"] + setting.dropFirst()
  }
}

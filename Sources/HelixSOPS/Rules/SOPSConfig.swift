package import HelixModel
package import HelixRE2

/// What a `.sops.yaml` says about the files around it.
package struct SOPSConfig: Sendable {
  /// The config's own path, as it was found or named.
  package let file: String
  /// In order; nil when the file has no `creation_rules`, which is as if there were no file.
  package let rules: [CreationRule]?
  /// Warnings about it.
  package internal(set) var warnings: [Diagnostic]

  /// Reads the text of a config.
  ///
  /// - Throws: all its mistakes, each with its place.
  package static func read(_ text: String, file: String) throws(Diagnostics) -> SOPSConfig {
    var reader = SOPSConfigReader(text: text, file: file)
    let rules = reader.rules()
    guard reader.problems.isEmpty else { throw Diagnostics(reader.problems) }
    return SOPSConfig(file: file, rules: rules, warnings: reader.warnings)
  }

  /// The rule that applies to a file; nil when there are no rules.
  ///
  /// The first one wins whose pattern is found in the file's path below the config's folder, or in
  /// its whole path when it lies elsewhere. Relative paths are meant from the working folder, which
  /// must be given in full.
  package func decision(for file: String, workingFolder: String) -> RuleDecision? {
    guard let rules else { return nil }
    let whole = ConfigPath.absolute(file, in: workingFolder)
    let config = ConfigPath.absolute(self.file, in: workingFolder)
    let path = ConfigPath.below(ConfigPath.folder(of: config), whole) ?? whole
    let index = rules.firstIndex { $0.pathPattern?.matches(path) ?? true }
    return RuleDecision(
      path: path, rule: index.map { rules[$0] }, passedOver: Array(rules[..<(index ?? rules.count)])
    )
  }
}

/// One of the `creation_rules` of `.sops.yaml`: how to encrypt the files it applies to.
package struct CreationRule: Sendable {
  /// Which rule it is, counted from one.
  package let number: Int
  package let location: SourceLocation
  /// What a file's path must match; nil for every file.
  package let pathPattern: RE2Pattern?
  package let keyGroups: [KeyGroup]
  /// Where each of its keys is written.
  package let keyLocations: [MasterKey: SourceLocation]
  /// How many of several groups are needed; nil for all of them.
  package let shamirThreshold: Int?
  /// Which values are encrypted; nil where the rule does not say.
  package let selection: SelectionRule?
  package let macOnlyEncrypted: Bool

  /// Which values are encrypted in a file that is made by the rule.
  package var selectionRule: SelectionRule { selection ?? .standard }
}

/// Which rule a file has, and why none of the others.
package struct RuleDecision: Sendable {
  /// What the rules' patterns were compared with.
  package let path: String
  /// The first rule that matches; nil when none does.
  package let rule: CreationRule?
  /// The rules before it.
  package let passedOver: [CreationRule]

  /// A line for each rule that was looked at.
  package var explanation: [String] {
    let refused = passedOver.map { rule in
      "\(rule.title) does not apply: \(rule.patternDescription) does not match \"\(path)\""
    }
    guard let rule else { return refused + ["no rule applies to \"\(path)\""] }
    guard rule.pathPattern != nil else {
      return refused + ["\(rule.title) applies: it has no path_regex, so it matches every file"]
    }
    return refused + ["\(rule.title) applies: \(rule.patternDescription) matches \"\(path)\""]
  }
}

extension CreationRule {
  fileprivate var title: String { "rule \(number) (\(location))" }
  fileprivate var patternDescription: String { "path_regex \"\(pathPattern?.text ?? "")\"" }
}

// MARK: - Finding it

extension SOPSConfig {
  /// What looking for a config found.
  package struct Search: Sendable {
    /// Nil when there is none.
    package let config: SOPSConfig?
    package let warnings: [Diagnostic]
  }

  /// As far up as SOPS looks.
  private static let maxFolders = 100
  private static let name = ".sops.yaml"
  private static let otherName = ".sops.yml"

  /// Finds and reads the config: the one named, or the one that `SOPS_CONFIG` names, or the nearest
  /// `.sops.yaml` in a folder or above it.
  ///
  /// - Parameters:
  ///   - path: What the user named.
  ///   - environment: The variables of the environment.
  ///   - folder: Where the search begins; SOPS begins in the working folder, not at the file.
  ///   - reader: Reads the files.
  /// - Returns: The config, if there is one, and what is noteworthy.
  /// - Throws: the mistakes of the config, or why it cannot be read.
  package static func find(
    named path: String?, environment: [String: String], from folder: String,
    reader: some SourceReader
  ) throws(Diagnostics) -> Search {
    let variable = environment["SOPS_CONFIG"].flatMap { $0.isEmpty ? nil : $0 }
    if let named = path ?? variable {
      guard let config = try read(named, reader) else {
        throw Diagnostics(
          Diagnostic(
            "SOPS config file \"\(named)\" does not exist",
            reason: path == nil ? "the SOPS_CONFIG environment variable points to it" : nil,
            remedy: "specify an existing file, or omit the setting to search for \(name)"))
      }
      return Search(config: config, warnings: config.warnings)
    }
    return try search(from: folder, reader)
  }

  private static func search(
    from start: String, _ reader: some SourceReader
  ) throws(Diagnostics) -> Search {
    var folder = start
    var ignored: String?
    for _ in 0..<maxFolders {
      if let config = try read(ConfigPath.joined(folder, name), reader) {
        return Search(
          config: config, warnings: ignoring(ignored, for: config.file) + config.warnings)
      }
      let other = ConfigPath.joined(folder, otherName)
      // Only whether it is there counts: nobody reads it.
      if ignored == nil, (try? reader.text(of: other)) != .some(nil) { ignored = other }
      guard let above = ConfigPath.above(folder) else { break }
      folder = above
    }
    return Search(config: nil, warnings: ignoring(ignored, for: nil))
  }

  private static func read(
    _ path: String, _ reader: some SourceReader
  ) throws(Diagnostics) -> SOPSConfig? {
    let text: String?
    do { text = try reader.text(of: path) } catch { throw Diagnostics(error) }
    return try text.map { text throws(Diagnostics) in try read(text, file: path) }
  }

  private static func ignoring(_ path: String?, for config: String?) -> [Diagnostic] {
    guard let path else { return [] }
    return [
      Diagnostic(
        "\"\(path)\" is ignored",
        reason: "SOPS looks only for \(name)" + (config.map { ", and found \($0)" } ?? ""),
        remedy: "rename it to \(name)", at: .start(of: path), severity: .warning)
    ]
  }
}

/// Paths as text, for a config that need not be on a disk.
enum ConfigPath {
  static func joined(_ folder: String, _ name: String) -> String {
    switch folder {
    case "", ".": name
    case _ where folder.hasSuffix("/"): folder + name
    default: folder + "/" + name
    }
  }

  /// The folder above; nil above the root.
  static func above(_ folder: String) -> String? {
    let parts = folder.split(separator: "/")
    switch parts.last {
    case nil where folder.hasPrefix("/"): return nil
    case nil, ".": return joined(parts.dropLast().joined(separator: "/"), "..")
    case "..": return folder + "/.."
    default:
      let rest = parts.dropLast().joined(separator: "/")
      return folder.hasPrefix("/") ? "/" + rest : rest.isEmpty ? "." : rest
    }
  }

  static func folder(of path: String) -> String {
    guard let slash = path.lastIndex(of: "/") else { return "." }
    return slash == path.startIndex ? "/" : String(path[..<slash])
  }

  /// A path from the root, without "." and "..".
  static func absolute(_ path: String, in folder: String) -> String {
    let whole = path.hasPrefix("/") ? path : folder + "/" + path
    var parts: [Substring] = []
    for part in whole.split(separator: "/") where part != "." {
      if part == ".." { parts = parts.dropLast() } else { parts.append(part) }
    }
    return "/" + parts.joined(separator: "/")
  }

  /// What is left of a path below a folder; nil when it is elsewhere.
  static func below(_ folder: String, _ path: String) -> String? {
    let start = folder == "/" ? "/" : folder + "/"
    return path.hasPrefix(start) ? String(path.dropFirst(start.count)) : nil
  }
}

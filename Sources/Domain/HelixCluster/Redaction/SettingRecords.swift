import HelixModel
import HelixSpec

/// The records of host-settings.sh, with the secrecy of each value.
struct SettingRecords {
  /// A line of a fact, which may end with a value.
  struct Entry {
    /// The text in front of the value; nil for a variable that is no setting, and is therefore never reported.
    let prefix: String?
    /// The value as `printf %b` reads it.
    var escaped: String = ""
    /// The value on one line.
    var printable: String = ""
    var secrecy: Secrecy = .none
  }

  private struct Record {
    let type: String
    let key: String
    let detail: String
    let escaped: String
    let printable: String

    init(_ line: String) {
      let fields: [String] =
        line.split(separator: "\t", omittingEmptySubsequences: false).map(String.init)
        + ["", "", "", ""]
      (type, key, detail) = (fields[0], fields[1], fields[2])
      (escaped, printable) = (fields[3], fields[4])
    }
  }

  private(set) var entries: [Entry] = []

  private let declared: DeclaredSecrets
  private let hasOnlyPlainArguments: Bool
  /// The number of items for each `KEY=NAME`.
  private var argumentCounts: [String: Int] = [:]
  /// The values of secret keys, which a YAML alias may repeat under any key.
  private var secretValues: Set<String> = []
  /// Whether helix-infra wrote config.yaml, which then names its token file.
  private var hasOwnConfig: Bool = false

  /// The file and the entry that the next items belong to.
  private var path: String = ""
  private var entry: Record = Record("")

  private static let simpleArgument: TextPattern = TextPattern(
    /[a-z\-]+\+?=[A-Za-z0-9_.,=<%*\/:\-]*/)
  private static let quotedByVersion1: TextPattern = TextPattern(/^-|[,<*]|:$/)
  private static let optionOrPath: TextPattern = TextPattern(
    /(?:-+[a-z\-]+|(?:-+[a-z\-]+=)?\/[a-z]+\/[A-Za-z0-9_.+\/\-]*)?/)
  private static let tuningNames: Set<String> = [
    "feature-gates", "controllers", "cloud-provider", "service-account-issuer",
    "listen-metrics-urls",
  ]
  private static let tuningSuffixes: Set<Substring> = [
    "address", "bytes", "conf", "config", "dir", "file", "mode", "path", "plugins", "policy",
    "port", "reserved", "suites", "sysctls", "version",
  ]

  /// Parses the records, and ignores lines of an unknown type.
  init(_ lines: [String], declared: DeclaredSecrets = DeclaredSecrets()) {
    self.declared = declared
    hasOnlyPlainArguments = Version1Config(lines).hasOnlyPlainArguments(secretLines: declared.lines)
    let records: [Record] = lines.map(Record.init)
    // Later records affect the secrecy of earlier ones.
    for record in records { survey(record) }
    for record in records { add(record) }
  }

  private var isInMainFile: Bool { path.hasSuffix("/k3s/config.yaml") }
  private var linePrefix: String { isInMainFile ? "|" : ":|" }

  private mutating func survey(_ record: Record) {
    if record.type == "key" { entry = record }
    guard record.type == "item" else { return }
    argumentCounts["\(entry.key)=\(ComponentArgument.parse(record.escaped).name)", default: 0] += 1
    if Secrecy.rule(for: entry.key) == .always, record.escaped.utf8.count >= 6 {
      secretValues.insert(record.escaped)
    }
    if entry.key == "token-file", record.escaped.hasSuffix("/rancher/k3s/token") {
      hasOwnConfig = true
    }
  }

  private mutating func add(_ record: Record) {
    switch record.type {
    case "file":
      path = record.detail
      if !isInMainFile { add("drop-in \(path.split(separator: "/").last ?? "")") }
    case "invalid":
      add("\(linePrefix)helix-unreadable")
      add("invalid \(path):\(record.detail)")
    case "appendable": if isInMainFile { add("appendable") }
    case "key":
      entry = record
      if record.detail == "list" { add("\(linePrefix)\(record.escaped):") }
    case "item":
      let lead: String = entry.detail == "list" ? "  - " : "\(entry.escaped): "
      add(linePrefix + lead, record, secrecy(ofItem: record))
    case "variable" where record.key.isEmpty:
      add(nil, record, record.escaped.hasPrefix("/") ? .none : .possible)
    case "variable" where !record.escaped.isEmpty:
      add("export \(record.detail)", record, secrecy(of: record.escaped, key: record.key))
    case "flag": add(flag: record)
    case "role": add("argument \(record.printable)")
    case "word":
      // A wrapper of k3s may take anything.
      let isPublic: Bool =
        Self.optionOrPath.isWhole(record.escaped) || Secrecy.isQuantity(record.escaped)
      add("argument ", record, isPublic ? .none : .possible)
    default: break
    }
  }

  /// Adds `--name=VALUE` as one argument, `--name VALUE` as two, and `--name` as it is.
  private mutating func add(flag: Record) {
    let secrecy: Secrecy = secrecy(of: flag.escaped, key: flag.key)
    guard !flag.detail.hasSuffix("=") else { return add("argument \(flag.detail)", flag, secrecy) }
    add("argument \(flag.detail.dropLast { $0 == " " })")
    if flag.detail.hasSuffix(" ") { add("argument ", flag, secrecy) }
  }

  private mutating func add(_ line: String) { entries.append(Entry(prefix: line)) }

  private mutating func add(_ prefix: String?, _ record: Record, _ secrecy: Secrecy) {
    entries.append(
      Entry(prefix: prefix, escaped: record.escaped, printable: record.printable, secrecy: secrecy))
  }

  // MARK: - Secrecy

  private func secrecy(ofItem item: Record) -> Secrecy {
    // A nested value or a null has no text to hide.
    guard item.detail != "nested", !["~", "null", "Null", "NULL"].contains(item.printable) else {
      return .none
    }
    guard item.detail != "secret" else { return .certain }
    let isOwn: Bool = isInMainFile && hasOwnConfig
    guard isOwn, item.detail == "single", !hasOnlyPlainArguments,
      Secrecy.rule(for: entry.key) != .never,
      secrecy(of: item.escaped, key: entry.key) != .certain
    else { return secrecy(of: item.escaped, key: entry.key, isOwn: isOwn) }
    // Version 0.1 put every secret in single quotes, but other values only if they had special characters.
    let mayBePlain: Bool =
      Self.simpleArgument.isWhole(item.escaped) && Self.quotedByVersion1.isFound(in: item.escaped)
    return mayBePlain ? .possible : .certain
  }

  /// `isOwn` is true for a value in a file that helix-infra wrote.
  private func secrecy(of text: String, key: String, isOwn: Bool = false) -> Secrecy {
    guard !secretValues.contains(text) else { return .certain }
    let secrecy: Secrecy = Secrecy(of: text, key: key)
    let isArgument: Bool = secrecy == .possible && Secrecy.rule(for: key) == .sometimes
    return isArgument && isPlain(argument: text, key: key, isOwn: isOwn) ? .none : secrecy
  }

  /// Returns whether an argument is known not to be a secret.
  ///
  /// If the key has a declared secret, the argument must be declared in plain text. The name of a repeated argument does
  /// not show which of its values that is, so it is treated as in another tool's file.
  private func isPlain(argument text: String, key: String, isOwn: Bool) -> Bool {
    let name: String = ComponentArgument.parse(text).name
    var isOwn: Bool = isOwn
    if declared.keys.contains(key) {
      guard declared.plainArguments.contains("\(key)=\(name)") else { return false }
      if argumentCounts["\(key)=\(name)", default: 0] > 1 { isOwn = false }
    }
    return isOwn || Self.isTuning(name) && Self.simpleArgument.isWhole(text)
  }

  /// Returns whether an argument of Kubernetes or etcd selects a limit, a feature or a location, and accepts no free text.
  private static func isTuning(_ name: String) -> Bool {
    let words: [Substring] = name.split(separator: "-", omittingEmptySubsequences: false)
    return name.hasPrefix("eviction-") || tuningNames.contains(name)
      || tuningSuffixes.contains(words.last ?? "")
  }
}

extension SettingRecords.Entry {
  /// The value, without the escape sequences `\t`, `\n` and `\0OCTAL` that the readers write.
  var bytes: [UInt8] {
    var result: [UInt8] = []
    var rest: ArraySlice<UInt8> = Array(escaped.utf8)[...]
    while let byte = rest.popFirst() {
      switch byte == UInt8(ascii: "\\") ? rest.popFirst() : nil {
      case nil: result.append(byte)
      case UInt8(ascii: "t"): result.append(0x09)
      case UInt8(ascii: "n"): result.append(0x0A)
      default:
        result.append(UInt8(String(decoding: rest.prefix(3), as: UTF8.self), radix: 8) ?? byte)
        rest = rest.dropFirst(3)
      }
    }
    return result
  }
}

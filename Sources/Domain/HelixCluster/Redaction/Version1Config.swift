import HelixModel

/// A config.yaml that version 0.1 may have written, with the digest that `AppliedState` has recorded for it.
///
/// That version put both secrets and some plain arguments in single quotes.
struct Version1Config {
  private let lines: [String]
  private let digests: [String]

  /// Reads the records `written` and `applied` of config-fact.sh.
  init(_ records: [String]) {
    lines = records.values(ofRecords: "written")
    digests = records.values(ofRecords: "applied")
  }

  /// Returns whether no argument is a secret, so that the single quotes hide nothing.
  ///
  /// The digest covers the content with secrets by name. On the first server, it can be that of the file with which
  /// that server initialized the cluster.
  func hasOnlyPlainArguments(secretLines: [String]) -> Bool {
    let named: [String] = lines.map { line in
      secretLines.first { Self.firstWord(of: $0) == Self.firstWord(of: line) } ?? line
    }
    var initial: [String] = named.filter { Self.firstWord(of: $0) != "server:" }
    let position: Int? = initial.firstIndex { Self.firstWord(of: $0) > "cluster-init" }
    initial.insert("cluster-init: true", at: position ?? initial.count)
    return [named, initial].contains {
      digests.contains(shortDigest($0.map { "\($0)\n" }.joined()))
    }
  }

  private static func firstWord(of line: String) -> Substring {
    line.split(separator: " ", maxSplits: 1).first ?? ""
  }
}

extension [String] {
  /// Returns the text after the type and the tab of each record of that type.
  func values(ofRecords type: String) -> [String] {
    filter { $0.hasPrefix("\(type)\t") }.map { String($0.dropFirst(type.count + 1)) }
  }
}

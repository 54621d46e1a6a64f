import HelixModel
import HelixPlan

/// What dpkg and apt say of the packages that were asked for.
struct PackageState: Sendable {
  struct Package: Sendable {
    /// dpkg's word: `installed`, `half-configured` and the like.
    var status: String
    var version: String

    /// A package that waits for another's trigger does its work.
    var works: Bool { status == "installed" || status.hasPrefix("triggers-") }
    var description: String { works ? version : "\(version), \(status)" }
  }

  /// All that are on the host in some way; what has left only its configuration is not.
  private(set) var packages: [String: Package] = [:]
  /// What has left its configuration.
  private(set) var configured: Set<String> = []
  /// Names that other packages stand in for.
  private(set) var provided: Set<String> = []
  /// What apt would remove, the packages that were asked for included.
  private(set) var removed: [String] = []
  /// What apt installed for another package's sake.
  private(set) var automatic: Set<String> = []
  private(set) var newest: [String: String] = [:]

  /// Whether a package does its work, itself or by another that stands in for it.
  func serves(_ name: String) -> Bool { packages[name]?.works ?? provided.contains(name) }

  /// Without versions, which unattended upgrades move while nothing of the verdict hangs on them.
  private var summary: String {
    let own = packages.keys.sorted().map { name in
      "\(name) \(packages[name]?.works == true ? "installed" : packages[name]?.status ?? "")"
    }
    let others = provided.sorted().map { "\($0) by another" }
    let all =
      own + others + removed.map { "\($0) would go" }
      + automatic.sorted().map { "\($0) for another" }
      + configured.sorted().map { "\($0) removed, its configuration is left" }
      + newest.keys.sorted().map { "\($0) \(newest[$0] ?? "") can be had" }
    return all.isEmpty ? "none installed" : all.joined(separator: ", ")
  }
}

// MARK: - The question

extension PackageState {
  /// A name that no package has, such as gcc-1.2, is otherwise a pattern that many have.
  static let apt = "apt-get -qq -o APT::Cmd::Pattern-Only=true"

  /// Packages of the machine's own architecture that are on the host in some way, and what those
  /// that work stand in for.
  static func fact(of packages: [String], for state: PackageResource.State) -> Fact<PackageState> {
    let program = #"""
      BEGIN { n = split(ENVIRON["names"], list, " "); for (i = 1; i <= n; i++) asked[list[i]] = 1 }
      $3 != "all" && $3 != ENVIRON["arch"] { next }
      $2 in asked { print "package=" $1 " " $2 " " $4 }
      $1 ~ /^(installed|triggers-)/ {
        for (i = 5; i <= NF; i++) {
          sub(/,$/, "", $i)
          if ($i in asked) print "provided=" $i
        }
      }
      """#
    let names = packages.joined(separator: " ")
    let (word, more): (String, String) =
      switch state {
      case .present: ("", automaticQuestion)
      case .latest: ("newest ", automaticQuestion + "\n" + newestQuestion)
      case .absent: ("", removalQuestion)
      case .purged: ("purge ", removalQuestion)
      }
    return Fact(
      "package:\(word)\(names)",
      command: """
        command -v dpkg-query >/dev/null || exit 3
        names=\(shellQuoted(names)) arch=$(dpkg --print-architecture)
        export names arch
        dpkg-query -W \\
          -f '${db:Status-Status} ${Package} ${Architecture} ${Version} ${Provides}\\n' |
          awk \(shellQuoted(program))
        status=$?
        \(more)
        exit "$status"
        """,
      parse: { answer throws(Diagnostic) in try PackageState(answer, state) }, summary: \.summary
    )
  }

  /// Packages that apt installed for another's sake, and would take away with it.
  private static let automaticQuestion = """
    awk 'BEGIN { n = split(ENVIRON["names"], list, " "); for (i = 1; i <= n; i++) asked[list[i]] = 1 }
      $1 == "Package:" { name = $2 }
      $1 == "Architecture:" { own = $2 == ENVIRON["arch"] }
      $1 == "Auto-Installed:" && $2 == 1 && own && name in asked { print "automatic=" name }
    ' /var/lib/apt/extended_states 2>/dev/null
    """

  private static let newestQuestion = """
    LC_ALL=C apt-cache policy $names 2>/dev/null | awk '
      /^[^ ]/ { name = $1; sub(/:.*/, "", name) }
      $1 == "Candidate:" && $2 != "(none)" { print "newest=" name " " $2 }'
    """

  /// What apt would remove along with each package, because it needs it.
  private static let removalQuestion = """
    for name in $names; do \(apt) -s remove "$name" 2>/dev/null; done |
      awk '$1 == "Remv" { print "removes=" $2 }' | sort -u
    """

  private init(_ answer: FactAnswer, _ state: PackageResource.State) throws(Diagnostic) {
    guard answer.status != 3 else {
      throw Diagnostic(
        "there is no apt on the host", reason: "ansible.builtin.apt is for Debian and Ubuntu",
        remedy: "limit the play to hosts that have apt")
    }
    guard answer.status == 0 else {
      throw Diagnostic("dpkg does not answer", reason: "it ended with \(answer.status)")
    }
    for line in answer.values(of: "package") {
      let words = line.split(separator: " ").map(String.init)
      guard words.count == 3, words[0] != "not-installed" else { continue }
      if words[0] == "config-files" {
        if state == .purged { configured.insert(words[1]) }
      } else {
        packages[words[1]] = Package(status: words[0], version: words[2])
      }
    }
    provided = Set(answer.values(of: "provided"))
    removed = answer.values(of: "removes")
    automatic = Set(answer.values(of: "automatic"))
    for line in answer.values(of: "newest") {
      let words = line.split(separator: " ").map(String.init)
      if words.count == 2 { newest[words[0]] = words[1] }
    }
  }
}

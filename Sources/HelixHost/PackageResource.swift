package import HelixModel
package import HelixPlan
package import HelixSpec

/// Debian packages that are there, or are not (`ansible.builtin.apt`).
package struct PackageResource: TaskResource {
  package static let module = ModuleSpec(
    names: ["ansible.builtin.apt", "apt"],
    parameters: [
      .init("name", .list, aliases: ["package", "pkg"]),
      .init("state", choices: ["present", "absent", "latest"]),
      .init("purge", .bool),
      .init("update_cache", .bool, aliases: ["update-cache"]),
      .init("cache_valid_time", .integer),
      .init("install_recommends", .bool, aliases: ["install-recommends"]),
      .init(
        "allow_downgrade", .bool,
        aliases: ["allow-downgrade", "allow_downgrades", "allow-downgrades"]),
    ],
    remark: """
      `name` may be `jq=1.6*`; `latest` is the latest version in the host's package lists when the plan \
      is made
      """)

  enum State {
    case present, latest, absent
    /// Without their configuration.
    case purged
  }

  package let address: ResourceAddress
  package let location: SourceLocation?
  private let host: HostName
  private let packages: [WantedPackage]
  private let state: State
  private let updatesLists: Bool
  private let installsRecommended: Bool?
  private let mayDowngrade: Bool

  package init(_ call: TaskCall) throws(Diagnostics) {
    let arguments = Arguments(call)
    host = call.host
    location = call.location
    updatesLists = Self.refreshes(arguments)
    installsRecommended = arguments.bool("install_recommends")
    mayDowngrade = arguments.bool("allow_downgrade") ?? false
    state =
      switch arguments.text("state") {
      case "absent": arguments.bool("purge") == true ? .purged : .absent
      case "latest": .latest
      default: .present
      }
    var seen: Set<String> = []
    let words = arguments.texts("name")
      .flatMap { $0.split(separator: ",").map(\.trimmingBlanks) }
      .filter { seen.insert($0).inserted }
    address = ResourceAddress(host: host, kind: "package", name: words.joined(separator: ","))
    guard call.arguments["name"] != nil else {
      throw Diagnostics(
        Diagnostic(
          "\"ansible.builtin.apt\" needs the argument \"name\"", remedy: "add name",
          at: call.location))
    }
    packages = words.compactMap(WantedPackage.init)
    guard state != .latest || packages.allSatisfy({ $0.version == nil }) else {
      throw arguments.mistake(
        in: "name", "a package has a version of its own or the latest, not both",
        remedy: "leave out the version, or state: latest")
    }
    // Lists of extra packages are often empty.
    guard packages.count == words.count, !words.isEmpty || arguments.texts("name").isEmpty else {
      let wrong = words.first { WantedPackage($0) == nil }
      throw arguments.mistake(
        in: "name", "\"\(wrong ?? "")\" is not a package name",
        reason: "files, URLs and patterns are not supported",
        remedy: "write names, with a version if needed, for example [nfs-common, nginx=1.22*]",
        delegation: .always)
    }
  }

  /// Whether the task names no package, and only wants fresh lists.
  static func onlyRefreshes(_ call: TaskCall) -> Bool {
    call.arguments["name"] == nil && refreshes(Arguments(call))
  }

  private static func refreshes(_ arguments: Arguments) -> Bool {
    arguments.bool("update_cache") ?? false || arguments.text("cache_valid_time") != nil
  }

  private static let installing = "install"

  /// Whether something comes that may bring files and units which nobody wrote down.
  static func installs(_ change: ResourceChange) -> Bool {
    change.steps.contains { $0.id.name == installing }
  }

  private var isWanted: Bool { state == .present || state == .latest }

  private var names: [String] { packages.map(\.name) }
  private var fact: Fact<PackageState> { PackageState.fact(of: names, for: state) }

  package var requiredFacts: [FactQuery] { packages.isEmpty ? [] : [FactQuery(fact, on: host)] }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    guard !packages.isEmpty else { return .unchanged(reason: "no package is named") }
    let seen = try facts.read(fact, on: host)
    return isWanted ? installation(seen) : removal(seen, facts.newPackage(on: host))
  }
}

// MARK: - Packages that should be there

extension PackageResource {
  private func installation(_ seen: PackageState) -> ComparisonOutcome {
    let amiss = packages.filter { !isServed($0, seen) }
    let automatic = names.filter { name in
      seen.automatic.contains(name) && !amiss.contains { $0.name == name }
    }
    guard !amiss.isEmpty || !automatic.isEmpty else {
      return .unchanged(reason: "already installed")
    }
    var fields = amiss.map { package in
      FieldChange(
        package.name, before: seen.packages[package.name]?.description, after: wanted(package, seen)
      )
    }
    fields += automatic.map { FieldChange($0, before: "automatically installed", after: "kept") }
    guard !amiss.isEmpty else { return .change(keeping(automatic, fields)) }
    let list = amiss.map(\.word).joined(separator: " ")
    let isNew = amiss.contains { !seen.serves($0.name) }
    return .change(
      ResourceChange(
        isNew ? .create : .update, fields: fields,
        reason: isNew ? "not installed" : "another version is installed",
        steps: [
          step(
            Self.installing, "install \(list)", on: host,
            run: installing(list) + marking(automatic), timeout: 900)
        ]))
  }

  private func isServed(_ package: WantedPackage, _ seen: PackageState) -> Bool {
    guard seen.serves(package.name) else { return false }
    guard let installed = seen.packages[package.name] else { return package.version == nil }
    if state == .latest, let newest = seen.newest[package.name], newest != installed.version {
      return false
    }
    return package.takes(installed.version)
  }

  private func wanted(_ package: WantedPackage, _ seen: PackageState) -> String {
    package.version ?? (state == .latest ? seen.newest[package.name] : nil) ?? "installed"
  }

  private func keeping(_ automatic: [String], _ fields: [FieldChange]) -> ResourceChange {
    ResourceChange(
      .update, fields: fields, reason: "apt would remove it when no other package needs it",
      steps: [
        step(
          "keep", "keep \(automatic.joined(separator: " "))", on: host,
          run: "set -e" + marking(automatic))
      ])
  }

  private func marking(_ automatic: [String]) -> String {
    automatic.isEmpty ? "" : "\napt-mark manual \(automatic.joined(separator: " ")) >/dev/null"
  }

  private func installing(_ list: String) -> String {
    let update = updatesLists ? "\(Self.apt) update\n" : ""
    let recommends = installsRecommended.map { " -o APT::Install-Recommends=\($0)" } ?? ""
    let downgrades = mayDowngrade ? " --allow-downgrades" : ""
    // An installation must not remove what the plan does not name, nor restart services on the
    // side: needrestart would restart k3s on every node at once.
    return """
      \(Self.environment)
      \(update)\(Self.apt)\(recommends)\(downgrades) --no-remove install \(list)
      """
  }

  /// Another apt may hold the lock just after boot; waiting for it beats failing.
  /// The dpkg options are DPKG_OPTIONS of ansible/modules/apt.py. Without `confdef`, the ucf of
  /// Debian 13 does not update configuration files that the user never edited.
  private static let apt =
    "\(PackageState.apt) -y -o DPkg::Lock::Timeout=120"
    + " -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold"
  private static let environment = "export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1"
}

// MARK: - Packages that should not

extension PackageResource {
  private func removal(_ seen: PackageState, _ provider: ResourceAddress?) -> ComparisonOutcome {
    var amiss = names.filter { name in
      seen.packages[name] != nil || (state == .purged && seen.configured.contains(name))
    }
    let isThere = !amiss.isEmpty
    if !isThere, provider != nil { amiss = names }
    guard !amiss.isEmpty else { return .unchanged(reason: "not installed") }
    let bystanders = seen.removed.filter { !names.contains($0) }
    guard bystanders.isEmpty else {
      return .refused(
        Diagnostic(
          "removing \(amiss.joined(separator: ", ")) would also remove "
            + bystanders.joined(separator: ", "), reason: "they need it",
          remedy: "name them in the task as well, if they may be removed", at: .resource(address)))
    }
    let fields = amiss.map { name in
      FieldChange(
        name,
        before: seen.packages[name]?.description
          ?? (isThere ? "its configuration" : "what \(provider?.onHost ?? "") may bring"))
    }
    return .change(
      ResourceChange(
        .delete, fields: fields,
        reason: "it should be absent",
        steps: [
          step(
            "remove", "remove \(amiss.joined(separator: " "))", on: host, run: removing(amiss),
            timeout: 900)
        ]))
  }

  /// Looks once more at what would go along: an earlier task may have installed something.
  private func removing(_ names: [String]) -> String {
    let verb = state == .purged ? "purge" : "remove"
    return """
      \(Self.environment)
      set --
      for name in \(names.joined(separator: " ")); do
        case $(dpkg-query -W -f '${db:Status-Status}' "$name" 2>/dev/null) in
          ''|not-installed) ;;
          config-files) [ \(verb) = remove ] || set -- "$@" "$name" ;;
          *) set -- "$@" "$name" ;;
        esac
      done
      [ $# -gt 0 ] || exit 0
      others=$(\(PackageState.apt) -s \(verb) "$@" | awk '$1 == "Remv" || $1 == "Purg" { print $2 }' |
        grep -vxF \(self.names.map { "-e \($0)" }.joined(separator: " ")) || :)
      if [ -n "$others" ]; then echo "this would also remove:" $others >&2; exit 1; fi
      \(Self.apt) \(verb) "$@"
      """
  }
}

/// A package as a task names it: `nginx`, `nginx=1.22.1-9` or `nginx=1.22*`.
struct WantedPackage: Sendable {
  let word: String
  let name: String
  let version: String?

  init?(_ word: String) {
    self.word = word
    let halves = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
    name = String(halves.first ?? "")
    version = halves.count == 2 ? String(halves[1]) : nil
    guard Self.isName(name) else { return nil }
    // Debian policy 5.6.12; apt takes a star at the end for any rest.
    if let version {
      let plain = version.last == "*" ? String(version.dropLast()) : version
      guard !plain.isEmpty, isPlain(plain, and: ".+-~:") else { return nil }
    }
  }

  /// Debian policy 5.6.1: lower-case letters, digits, `+`, `-` and `.`; apt takes a hyphen at the end
  /// for a wish to remove.
  private static func isName(_ name: String) -> Bool {
    name.utf8.count >= 2 && name == name.lowercased() && isPlain(name, and: "+-.")
      && isPlain(String(name.prefix(1))) && name.last != "-"
  }

  func takes(_ installed: String) -> Bool {
    guard let version else { return true }
    return version.last == "*" ? installed.hasPrefix(version.dropLast()) : installed == version
  }
}

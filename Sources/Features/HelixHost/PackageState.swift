import HelixModel
import HelixPlan

/// The state of a task's packages, according to dpkg and apt.
struct PackageState: Sendable {
  struct Package: Sendable {
    /// The dpkg status, such as `installed` or `half-configured`.
    var status: String
    var version: String

    /// Whether the package is fully installed or only waiting for triggers.
    var isUsable: Bool { status == "installed" || status.hasPrefix("triggers-") }
    var description: String { isUsable ? version : "\(version), \(status)" }
  }

  /// The fully or partially installed packages.
  ///
  /// Removed packages with leftover configuration files are not included.
  private(set) var packages: [String: Package] = [:]
  /// The removed packages whose configuration files remain; only set for `purged`.
  private(set) var packagesWithResidualConfig: Set<String> = []
  /// The package names satisfied by the `Provides` field of an installed package.
  private(set) var providedNames: Set<String> = []
  /// The packages that apt would remove to reach the desired state, including any that the task lists.
  private(set) var packagesToRemove: [String] = []
  /// Packages that apt installed as dependencies.
  private(set) var autoInstalledPackages: Set<String> = []
  private(set) var newestVersions: [String: String] = [:]

  /// Whether a package is installed, or provided by another installed package.
  func isProvided(_ name: String) -> Bool {
    packages[name]?.isUsable ?? providedNames.contains(name)
  }

  /// A summary that omits installed versions, because unattended upgrades can change those versions without affecting
  /// the plan.
  private var summary: String {
    let own = packages.keys.sorted().map { name in
      "\(name) \(packages[name]?.isUsable == true ? "installed" : packages[name]?.status ?? "")"
    }
    let others = providedNames.sorted().map { "\($0) provided by another package" }
    let all =
      own + others + packagesToRemove.map { "\($0) would be removed" }
      + autoInstalledPackages.sorted().map { "\($0) automatically installed" }
      + packagesWithResidualConfig.sorted().map { "\($0) removed but not purged" }
      + newestVersions.keys.sorted().map { "\($0) \(newestVersions[$0] ?? "") available" }
    return all.isEmpty ? "none installed" : all.joined(separator: ", ")
  }
}

// MARK: - The fact

extension PackageState {
  static func fact(of packages: [String], for state: PackageResource.State) -> Fact<PackageState> {
    let names = packages.joined(separator: " ")
    let prefix =
      switch state {
      case .present, .absent: ""
      case .latest: "newest "
      case .purged: "purge "
      }
    return Fact(
      "package:\(prefix)\(names)",
      command: .packageState(names: names, state: state.rawValue),
      parse: { answer throws(Diagnostic) in try PackageState(answer, state) }, summary: \.summary
    )
  }

  private init(_ answer: FactAnswer, _ state: PackageResource.State) throws(Diagnostic) {
    guard answer.status != 3 else {
      throw Diagnostic(
        "apt is not installed on the host",
        reason: "ansible.builtin.apt supports only Debian and Ubuntu",
        remedy: "limit the play to hosts that have apt")
    }
    guard answer.status == 0 else {
      throw Diagnostic(
        "cannot read the installed packages",
        reason: "the dpkg query exited with status \(answer.status)")
    }
    let lines = FactLines(answer.output)
    for line in lines.all("package") {
      let words = line.split(separator: " ").map(String.init)
      guard words.count == 3, words[0] != "not-installed" else { continue }
      if words[0] == "config-files" {
        if state == .purged { packagesWithResidualConfig.insert(words[1]) }
      } else {
        packages[words[1]] = Package(status: words[0], version: words[2])
      }
    }
    providedNames = Set(lines.all("provided"))
    packagesToRemove = lines.all("removes")
    autoInstalledPackages = Set(lines.all("automatic"))
    for line in lines.all("newest") {
      let words = line.split(separator: " ").map(String.init)
      if words.count == 2 { newestVersions[words[0]] = words[1] }
    }
  }
}

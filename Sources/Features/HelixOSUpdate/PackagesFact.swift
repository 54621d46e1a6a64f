import HelixModel
import HelixPlan
import HelixSpec

/// The pending apt updates of a host, and whether it requires a reboot.
struct PendingPackages: Sendable, Hashable {
  struct Package: Sendable, Hashable {
    var name: String
    /// The installed version; nil for a new package.
    var installedVersion: String?
    var newVersion: String
  }

  /// The freshness of the package lists.
  enum ListStatus: String, Sendable {
    /// helix-infra refreshed the lists less than a day ago, and no source failed.
    case current
    /// The lists changed within the last day, but may be incomplete because apt does not record failed sources.
    case unverified
    /// The lists are missing or older than a day.
    case stale
  }

  var listStatus: ListStatus
  var updates: [Package]
  /// The packages that would be removed because they conflict with an update.
  var removals: [String]
  /// Whether an earlier update was interrupted.
  var wasInterrupted: Bool
  /// The error if apt cannot resolve the update.
  var aptError: String?
  var rebootIsRequired: Bool
  /// A kernel that was installed since the boot.
  var newerKernel: String?

  /// The age in seconds at which package lists are stale.
  private static let maximumListAge = 86400

  var isUpToDate: Bool { updates.isEmpty && removals.isEmpty && !wasInterrupted }

  /// Whether the system requires a reboot, now or after the updates.
  var needsReboot: Bool {
    rebootIsRequired || newerKernel != nil || updates.contains { Self.needsReboot($0.name) }
  }

  // Matches packages that trigger a reboot on Debian and Ubuntu, and libraries loaded by every process.
  private static func needsReboot(_ package: String) -> Bool {
    let prefixes = ["linux-image-", "linux-firmware", "libssl", "libc6"]
    let names = [
      "systemd", "dbus", "udev", "intel-microcode", "amd64-microcode", "raspi-firmware",
    ]
    return names.contains(package) || prefixes.contains { package.hasPrefix($0) }
  }
}

extension PendingPackages {
  /// The fact, whose value is nil on a host without apt.
  static let fact = Fact<PendingPackages?>(
    "os-packages",
    command: .pendingPackages,
    parse: parse, summary: { $0.map(\.summary) ?? "no apt" })

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> PendingPackages? {
    let lines = FactLines(answer.output)
    guard !lines.has("none") else { return nil }
    guard lines.has("end") else {
      throw Diagnostic("cannot query apt", reason: "the output is incomplete")
    }
    let updates = lines.all("update").map { line in
      let cells = words(of: line)
      return Package(
        name: cells.first ?? "", installedVersion: cells.count > 2 ? cells[2] : nil,
        newVersion: cells.count > 1 ? cells[1] : "")
    }
    // Reject timestamps more than a minute in the future. The minute allows for clock corrections.
    func isRecent(_ word: String) -> Bool {
      lines.all(word).contains { Int($0).map((-60..<maximumListAge).contains) == true }
    }
    return PendingPackages(
      listStatus: isRecent("age") ? .current : isRecent("modified") ? .unverified : .stale,
      updates: updates.sorted { $0.name < $1.name },
      removals: lines.all("remove").sorted(), wasInterrupted: lines.has("half-done"),
      aptError: lines["trouble"], rebootIsRequired: lines.has("reboot-required"),
      newerKernel: lines["kernel"])
  }

  private var summary: String {
    var parts = ["package lists \(listStatus.rawValue)"]
    parts += updates.map { "\($0.name) \($0.newVersion)" } + removals.map { "remove \($0)" }
    if wasInterrupted { parts.append("update interrupted") }
    if let aptError { parts.append(aptError) }
    if rebootIsRequired { parts.append("reboot required") }
    if let newerKernel { parts.append("kernel \(newerKernel)") }
    return parts.joined(separator: ", ")
  }
}

extension PendingPackages {
  /// The actions needed to bring a host up to date.
  struct Actions: Sendable, Hashable {
    var updates: Bool
    var reboots: Bool
  }

  /// Returns the actions; nil if there are none or they cannot be determined yet.
  func requiredActions(_ spec: OSUpdateSpec) -> Actions? {
    guard listStatus != .stale, aptError == nil else { return nil }
    let reboots =
      switch spec.reboot {
      case .whenRequired: needsReboot
      case .always: needsReboot || !isUpToDate
      case .never: false
      }
    return isUpToDate && !reboots ? nil : Actions(updates: !isUpToDate, reboots: reboots)
  }
}

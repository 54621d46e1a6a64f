import HelixHost
import HelixModel
import HelixPlan

/// Information about a host's operating system.
///
/// The host name, IDs, total memory and clock are omitted, because other facts already read them.
package struct SystemFacts: Sendable, Hashable {
  /// The distribution ID and version from os-release, such as `debian` and `12`.
  var distribution: String?
  var release: String?
  var kernel: String
  /// The output of systemd-detect-virt, such as `kvm` or `lxc`.
  ///
  /// The value is `none` on bare metal, and nil if it is unknown.
  var virtualisation: String?
  var cpus: Int?
  /// The available memory.
  ///
  /// This value and the swap and root file system sizes are in KiB.
  var availableMemory: Int?
  var totalSwap: Int?
  var freeSwap: Int?
  var totalRoot: Int?
  var freeRoot: Int?
  /// The seconds since boot.
  var uptime: Int?
  /// The time zone name, or nil if /etc/localtime is a copied file and the name is unknown.
  var timezone: String?
  /// The systemd version, or nil if the host has no systemd.
  var systemdVersion: String?
  var systemdState: String?
  var network: Network
  var login: HostFacts.Login

  /// The addresses of each interface except loopback, and the default routes.
  struct Network: Sendable, Hashable {
    /// The addresses by interface, with their prefix lengths: `192.0.2.2/24`.
    var addresses: [String: [String]] = [:]
    package var defaultRoutes: [HostFacts.Network.Route] = []
  }
}

extension SystemFacts {
  static let fact = Fact<SystemFacts>(
    "system", command: .systemFacts, parse: parse,
    summary: \.summary)

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> SystemFacts {
    let lines = FactLines(answer.output)
    guard let kernel = trimmedNonEmpty(lines["kernel"]), answer.lines.last == "asked" else {
      throw Diagnostic(
        "the host did not report its operating system", reason: "incomplete or empty response")
    }
    let disk = lines.all("disk").last.map { words(of: $0) } ?? []
    return SystemFacts(
      distribution: trimmedNonEmpty(lines["os-id"]), release: trimmedNonEmpty(lines["os-version"]),
      kernel: kernel, virtualisation: trimmedNonEmpty(lines["virtualisation"]),
      cpus: lines.number("cpus"),
      availableMemory: lines.number("MemAvailable"), totalSwap: lines.number("SwapTotal"),
      freeSwap: lines.number("SwapFree"), totalRoot: disk.count == 6 ? Int(disk[1]) : nil,
      freeRoot: disk.count == 6 ? Int(disk[3]) : nil, uptime: lines.number("uptime"),
      timezone: trimmedNonEmpty(lines["zone"]).map { TimezoneResource.name(of: $0) }
        ?? trimmedNonEmpty(lines["zone-copy"]),
      systemdVersion: trimmedNonEmpty(lines["Version"]),
      systemdState: trimmedNonEmpty(lines["SystemState"]),
      network: Network(lines), login: HostFacts.Login(lines))
  }

  private static func trimmedNonEmpty(_ value: String?) -> String? {
    (value?.trimmingWhitespace).flatMap { $0.isEmpty ? nil : $0 }
  }

  // The summary omits uptime, free space and pod addresses, which change constantly.
  private var summary: String {
    [
      "\(distribution ?? "unknown system") \(release ?? "")", kernel,
      virtualisation ?? "unknown virtualisation", timezone ?? "unknown time zone",
      systemdVersion.map { "systemd \($0)" } ?? "no systemd",
    ].joined(separator: ", ")
  }
}

extension SystemFacts.Network {
  /// Parses the lines that iproute2 prints with `-o`.
  fileprivate init(_ lines: FactLines) {
    for line in lines.all("address") {
      let words = words(of: line)
      guard words.count > 3, words[1] != "lo", ["inet", "inet6"].contains(words[2]) else {
        continue
      }
      addresses[words[1], default: []].append(words[3])
    }
    for (word, isOfFamily) in [
      ("route4", { !$0.contains(":") }), ("route6", { $0.contains(":") }),
    ] as [(String, (String) -> Bool)] {
      for line in lines.all(word) {
        guard let route = parseRoute(words(of: line), isOfFamily) else { continue }
        defaultRoutes.append(route)
      }
    }
  }

  private func parseRoute(
    _ words: [String], _ isOfFamily: (String) -> Bool
  ) -> HostFacts.Network.Route? {
    func word(after name: String) -> String? {
      words.firstIndex(of: name).flatMap { words.indices.contains($0 + 1) ? words[$0 + 1] : nil }
    }
    guard words.first == "default", let interface = word(after: "dev") else { return nil }
    let own = addresses[interface]?.first(where: isOfFamily)
    return HostFacts.Network.Route(
      interface: interface, gateway: word(after: "via"),
      address: word(after: "src") ?? own.map { String($0.prefix { $0 != "/" }) })
  }
}

extension HostFacts.Login {
  fileprivate init(_ lines: FactLines) {
    runsAs = lines["user"] ?? ""
    user = runsAs
    for program in ["sudo", "doas"] {
      guard let name = lines[program] else { continue }
      (user, through) = (name, program)
    }
  }
}

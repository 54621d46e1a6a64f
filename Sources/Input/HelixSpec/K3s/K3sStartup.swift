package import HelixModel

/// A setting that makes k3s exit, or that k3s ignores.
package struct SettingProblem: Sendable {
  package let key: String
  package let diagnostic: Diagnostic
  /// Whether k3s is sure to exit.
  package let isFatal: Bool
  /// Whether no version of k3s starts with the value, whatever the host and the other settings are.
  package let isInvalid: Bool
  /// Whether k3s is sure to save no scheduled snapshot, or to upload none, although the settings ask for it.
  package let stopsBackups: Bool

  init(
    _ key: String, _ summary: String, reason: String, remedy: Remedy, isFatal: Bool,
    isInvalid: Bool = false, stopsBackups: Bool = false
  ) {
    self.isInvalid = isInvalid
    self.stopsBackups = stopsBackups
    self.key = key
    diagnostic = Diagnostic(summary, reason: reason, remedy: remedy, severity: .warning)
    self.isFatal = isFatal
  }
}

/// Predicts what k3s does at startup with the settings of one node.
///
/// `validate` passes the declared settings, and a plan also those in config.yaml.d.
package struct K3sStartup: Sendable {
  /// The items of each setting; a nil item is a secret or a template, whose value is unknown.
  package typealias Settings = [String: [String?]]

  let own: Settings
  private let servers: Settings?
  let version: K3sVersion

  /// For an agent, `servers` holds the settings of a server, because agents get some settings from servers.
  package init(_ own: Settings, servers: Settings? = nil, version: K3sVersion) {
    self.own = own
    self.servers = servers
    self.version = version
  }

  /// The problems that do not depend on the host.
  package var problems: [SettingProblem] {
    let byFlag = ownFlags.map { invalidValue(of: $0) ?? missingPrerequisite(of: $0) }
    return (byFlag + [runtimeProblem, nodeFamilyProblem]).compactMap(\.self) + backupProblems
      + (servers == nil ? podProblems + serviceProblems : [])
  }

  var ownFlags: [K3sFlag] { own.keys.sorted().filter(isSet).compactMap { K3sFlags[$0] } }

  func values(_ key: String) -> [String?] {
    (K3sFlags[key]?.nodes == .servers ? servers ?? own : own)[key] ?? []
  }

  /// Returns the known items of a setting, split at commas.
  func items(_ key: String) -> [String] {
    values(key).compactMap(\.self).flatMap { $0.split(separator: ",") }.map(\.trimmingWhitespace)
  }

  func isSet(_ key: String) -> Bool {
    values(key).last.map { !["", "false"].contains($0?.lowercased()) } ?? false
  }

  /// Returns the last value of an argument in a setting such as `kubelet-arg`.
  func argument(_ name: String, in keys: String...) -> String? {
    keys.flatMap(values).compactMap(\.self).map(ComponentArgument.parse)
      .last { $0.name == name }?.value
  }

  var usesFlannel: Bool { items("flannel-backend") != ["none"] }
}

// MARK: - Values

extension K3sStartup {
  /// Checks a value that k3s parses at startup (pkg/cli/cmds/server.go, pkg/cli/server/server.go).
  private func invalidValue(of flag: K3sFlag) -> SettingProblem? {
    guard case let value?? = values(flag.name).last else { return nil }
    let remedy: Remedy
    switch flag.constraint {
    // The command line parser reads durations in any case, but other values only for an enabled feature.
    case .oneOf(let words) where !words.contains(value) && isRead(flag):
      remedy = "use one of \(words.joined(separator: ", "))"
    case .duration where CronSchedule.durationSeconds(value) == nil:
      remedy = "use a number with the unit s, m or h, such as 10m"
    case .portRange where !Self.isPortRange(value):
      remedy = "use a range such as 30000-32767"
    default: return nil
    }
    return SettingProblem(
      flag.name, "invalid value \"\(value)\" for \"\(flag.name)\"",
      reason: "k3s would fail to start", remedy: remedy, isFatal: true, isInvalid: true)
  }

  /// Accepts `PORT`, `LOW-HIGH` and `LOW+SIZE` (apimachinery pkg/util/net/port_range.go).
  private static func isPortRange(_ text: String) -> Bool {
    let parts = text.trimmingWhitespace.split(omittingEmptySubsequences: false) {
      "-+".contains($0)
    }
    let numbers = parts.compactMap { UInt16($0) }
    guard numbers.count == parts.count, numbers.count <= 2 else { return false }
    guard numbers.count == 2 else { return true }
    return text.contains("+") ? numbers[1] <= .max - numbers[0] : numbers[0] <= numbers[1]
  }
}

// MARK: - Combinations

extension K3sStartup {
  private var externalRuntimeKey: String? {
    ["docker", "container-runtime-endpoint"].first(where: isSet)
  }

  private func isRead(_ flag: K3sFlag) -> Bool {
    flag.prerequisite == .s3 ? isSet("etcd-s3") : missingPrerequisite(of: flag) == nil
  }

  /// Checks that the feature is enabled under which k3s reads a flag (pkg/cli/server/server.go, pkg/agent/config).
  private func missingPrerequisite(of flag: K3sFlag) -> SettingProblem? {
    let obstacle: String
    switch flag.prerequisite {
    case .secretsEncryption where !isSet("secrets-encryption"):
      obstacle = "without secrets-encryption: true"
    case .scheduledSnapshots where isSet("etcd-disable-snapshots"):
      obstacle = "with etcd-disable-snapshots"
    case .flannel where !usesFlannel: obstacle = "with flannel-backend: none"
    case .helmController where isSet("disable-helm-controller"):
      obstacle = "with disable-helm-controller"
    case .serviceLB where items("disable").contains("servicelb"):
      obstacle = "while servicelb is disabled"
    case .containerd:
      guard let key = externalRuntimeKey else { return nil }
      obstacle = "with \(key)"
    default: return nil
    }
    return SettingProblem(
      flag.name, "\"\(flag.name)\" has no effect \(obstacle)",
      reason: "k3s would ignore it, and report no error",
      remedy: "remove it, or change the other setting", isFatal: false)
  }

  /// Checks the settings that need k3s's own containerd (pkg/agent/run.go, pkg/agent/containerd/config_linux.go).
  private var runtimeProblem: SettingProblem? {
    guard let key = externalRuntimeKey else {
      guard items("default-runtime") == ["runc"] else { return nil }
      return SettingProblem(
        "default-runtime", "invalid value \"runc\" for \"default-runtime\"",
        reason: "k3s accepts only the additional runtimes that it detects, and would fail to start",
        remedy: "remove it; runc is the default", isFatal: true, isInvalid: true)
    }
    guard isSet("embedded-registry") else { return nil }
    return SettingProblem(
      key, "\"\(key)\" cannot be used with embedded-registry",
      reason: "the registry mirror needs the embedded containerd, so k3s would fail to start",
      remedy: "remove one of them", isFatal: true)
  }
}

// MARK: - The host

extension K3sStartup {
  /// An address or a network interface that a setting expects on the host.
  package struct HostRequirement: Sendable {
    package enum Subject: Sendable { case address, interface }

    package let subject: Subject
    package let key: String
    package let value: String
    /// Whether k3s is sure to exit without it.
    package let isFatal: Bool
    /// Whether it is the address under which the node registers, without which a new node is useless.
    package var isNodeAddress = false
  }

  /// Whether k3s starts a VPN, whose address and interface replace `node-ip` and `flannel-iface` (pkg/agent/config).
  private var startsVPN: Bool { isSet("vpn-auth") || isSet("vpn-auth-file") }

  /// The addresses in `node-ip` that identify the node; 0.0.0.0 and :: only select an IP family.
  package var nodeAddresses: [IPAddress] {
    startsVPN ? [] : items("node-ip").compactMap { IPAddress($0) }.filter { $0.bytes.max() != 0 }
  }

  /// The IP families of `cluster-cidr`; k3s exits unless the node has an address of each (pkg/agent/run.go).
  package var podFamilies: [IPFamily] {
    startsVPN ? [] : items("cluster-cidr").compactMap { CIDR($0)?.base.family }.uniqued()
  }

  private var nodeFamilyProblem: SettingProblem? {
    let declared: [IPFamily?] = items("node-ip").map { IPAddress($0)?.family }
    guard !declared.isEmpty, !declared.contains(nil), !values("node-ip").contains(nil),
      let missing = podFamilies.first(where: { !declared.contains($0) })
    else { return nil }
    return SettingProblem(
      "node-ip",
      "node-ip has no \(missing.rawValue) address, but cluster-cidr has an \(missing.rawValue) network",
      reason: "k3s would fail to start", remedy: "list one address of each IP family in node-ip",
      isFatal: true)
  }

  package static func sharedAddressError(of hosts: [HostName]) -> Diagnostic {
    Diagnostic(
      "\(shortList(hosts.map(\.rawValue))) would have the same node-ip",
      reason: "the API server and other nodes reach a node at that address",
      remedy: "set node-ip in the k3s_config variable of each host, or remove it to use the"
        + " inventory address")
  }

  /// Whether the network policy controller exits unless an interface has the node's address (k3s issue 12639).
  private var looksUpNodeInterface: Bool {
    let isRecent = (version.minor, version.patch) >= (version.minor == 32 ? (32, 6) : (33, 2))
    return isRecent && !isSet("disable-network-policy")
  }

  /// Returns what the host must have; `node-external-ip` and `advertise-address` may belong to a router.
  package func hostRequirements(usesEtcd: Bool) -> [HostRequirement] {
    guard !startsVPN else { return [] }
    var requirements: [HostRequirement] = []
    func require(_ subject: HostRequirement.Subject, _ key: String, _ value: String, isFatal: Bool)
    {
      requirements.append(
        HostRequirement(subject: subject, key: key, value: value, isFatal: isFatal))
    }
    for flag in ownFlags {
      for (index, value) in items(flag.name).enumerated() {
        switch flag.constraint {
        case .hostAddress where flag.name == "node-ip":
          let isFatal = index == 0 && (usesEtcd || looksUpNodeInterface)
          require(.address, flag.name, value, isFatal: isFatal)
          requirements[requirements.count - 1].isNodeAddress = index == 0
        case .hostAddress: require(.address, flag.name, value, isFatal: true)
        // Without flannel, the interface only provides a default for `node-ip` (pkg/cli/agent/agent.go).
        case .hostInterface where usesFlannel || !isSet("node-ip"):
          require(.interface, flag.name, value, isFatal: true)
        default: break
        }
      }
    }
    for name in ["address", "node-ip"] {
      for address in argument(name, in: "kubelet-arg")?.split(separator: ",") ?? [] {
        require(.address, "kubelet-arg \(name)", String(address), isFatal: name == "address")
      }
    }
    return requirements
  }
}

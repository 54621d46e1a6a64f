import HelixCluster
package import HelixModel
package import HelixPlan

/// The legacy failover state of a target.
///
/// Before the cluster record, early builds of version 0.1 stored this state in a tag on the target's server group.
package enum TargetStage: Sendable, Hashable {
  /// A failover was in progress, and the primary site still had the current data.
  case starting
  case drill
  /// The cluster was stopped at all sites, and the named snapshot held its data.
  case moving(snapshot: String)
  case serving
  /// The cluster was restored at the primary site, and traffic had not been switched back yet.
  case returned
  case idle

  init?(_ text: String) {
    let moving = "moving "
    switch text {
    case "starting": self = .starting
    case "drill": self = .drill
    case "serving": self = .serving
    case "returned": self = .returned
    case "idle": self = .idle
    case _ where text.hasPrefix(moving) && text != moving:
      self = .moving(snapshot: String(text.dropFirst(moving.count)))
    default: return nil
    }
  }
}

/// A running machine of a target.
package struct TargetMachine: Sendable, Hashable {
  package enum Role: String, Sendable, CaseIterable { case server, agent }

  package var role: Role
  package var id: String
  /// The DNS name, which resolves to the private address inside AWS and to the public address elsewhere.
  package var publicName: String
  package var publicAddress: String
  /// The node name; nil until the machine is tagged with it.
  package var node: String?
  /// The SSH host key (`ssh-ed25519 AAAA…`), or nil until the machine has printed it on its console.
  package var hostKey: String?
  /// Whether the machine is tagged with both its node name and its host key.
  package var isSetUp = false
  /// The error if AWS denied access to the machine's console output.
  var consoleDenial: Diagnostic?
  package var zone = ""
  /// Whether version 0.1, which had other inheritance rules, has set up the machine.
  ///
  /// See docs/design/failover.md#settings-at-a-target.
  package var hasLegacySettings = false
}

/// The running machines of a target: servers first, then agents, each in launch order.
package struct TargetMachines: Sendable, Hashable {
  package var stage: TargetStage?
  package var all: [TargetMachine]
  /// The number of machines that have a node name but are stopping, stopped or restarting.
  package var stoppedCount = 0
  /// The number of machines of each role, including machines that are not running.
  package var countsByRole: [TargetMachine.Role: Int] = [:]

  package var hasMachines: Bool { stoppedCount > 0 || !all.isEmpty }

  package init(stage: TargetStage?, all: [TargetMachine], stopped: Int = 0) {
    self.stage = stage
    self.all = all
    self.stoppedCount = stopped
  }

  package static func fact(_ template: TargetTemplate) -> Fact<TargetMachines> {
    Fact<TargetMachines>(
      "aws-machines:\(template.name)",
      command: .awsMachinesFact(awsTarget: scriptLibrary(template)),
      parse: { (answer) throws(Diagnostic) in try parse(answer, of: template) },
      summary: { $0.summary })
  }

  /// The summary includes stopped machines, so that a plan that was saved before they existed is refused.
  private var summary: String {
    let stopped: [String] = stoppedCount == 0 ? [] : ["(\(stoppedCount) stopped)"]
    return (all.map(\.id) + stopped).joined(separator: " ")
  }

  /// Returns a script that succeeds when every new machine has printed its host keys.
  static func hostKeyCheckScript(_ template: TargetTemplate) -> String {
    renderScript(.awsHostKeysPrinted(awsTarget: scriptLibrary(template)))
  }

  /// Returns a script that succeeds once EC2 lists the host key tag of every machine.
  ///
  /// The EC2 API is eventually consistent (botocore's description of DescribeInstances).
  static func tagCheckScript(_ template: TargetTemplate) -> String {
    renderScript(
      """
      \(scriptLibrary(template))
      untagged=$(helix_machines_without_key aws) && [ -z "$untagged" ]
      """)
  }

  static let nodeTag = "helix-node"
  fileprivate static let keyTag = "helix-host-key"
  private static let settingsTag = "helix-settings"

  private static func scriptLibrary(_ template: TargetTemplate) -> ScriptLibrary {
    ScriptLibrary(
      .awsTarget(
        serverGroup: template.groupName("servers"), agentGroup: template.groupName("agents"),
        keyTag: keyTag, awsCLI: .awsCLI(region: template.target.region.value)))
  }

  @Sendable
  private static func parse(
    _ answer: FactAnswer, of template: TargetTemplate
  ) throws(Diagnostic) -> TargetMachines {
    let answers = try AWSCommand.parseResponses(answer, count: 2)
    let consoles = answers.dropFirst(2).compactMap(\.mapping)
    var machines: [(started: String, machine: TargetMachine)] = []
    var found = TargetMachines(stage: answers[0].text.flatMap(TargetStage.init), all: [])
    for instance in answers[1].list ?? [] {
      let tags = AWSTags(instance)
      guard let id = instance.mapping?["id"]?.text,
        let role = TargetMachine.Role.allCases.first(where: {
          tags["aws:autoscaling:groupName"] == template.groupName("\($0)s")
        })
      else { continue }
      let text = { (key: String) in instance.mapping?[key]?.text ?? "" }
      found.countsByRole[role, default: 0] += 1
      guard text("state") == "running" else {
        if tags[nodeTag] != nil { found.stoppedCount += 1 }
        continue
      }
      guard !text("name").isEmpty else { throw missingPublicName(id) }
      let printed = consoles.last { $0["id"]?.text == id && hostKey(on: $0) != nil }
      let denied: YAMLNode? = consoles.last { $0["id"]?.text == id }?["denied"]
      let node = try validatedTag(tags, nodeTag, of: id, isNodeName)
      let key = try validatedTag(tags, keyTag, of: id, isHostKey)
      let machine = TargetMachine(
        role: role, id: id, publicName: text("name"), publicAddress: text("address"), node: node,
        hostKey: key ?? printed.flatMap(hostKey), isSetUp: node != nil && key != nil,
        consoleDenial: denied.flatMap { AWSCommand.failure(in: $0) }, zone: text("zone"),
        hasLegacySettings: node != nil && tags[settingsTag] == nil)
      machines.append((text("started"), machine))
    }
    found.all = TargetMachine.Role.allCases.flatMap { role in
      machines.filter { $0.machine.role == role }
        .sorted { ($0.started, $0.machine.id) < ($1.started, $1.machine.id) }.map(\.machine)
    }
    return found
  }

  private static func missingPublicName(_ id: String) -> Diagnostic {
    Diagnostic(
      "instance \(id) has no public DNS name",
      reason: "nodes connect to each other by public DNS name, but the VPC does not assign one",
      remedy: "enable DNS hostnames for the VPC, and public IP addresses for its subnets")
  }

  /// Validates and returns the value of a helix-infra tag.
  ///
  /// Tags are untrusted, because any authorized user of the account can edit them.
  private static func validatedTag(
    _ tags: AWSTags, _ key: String, of id: String, _ isValid: (String) -> Bool
  ) throws(Diagnostic) -> String? {
    guard let value = tags[key], !value.isEmpty else { return nil }
    guard !isValid(value) else { return value }
    throw Diagnostic(
      "invalid value in tag \(key) of instance \(id)",
      reason: "helix-infra did not write the value \(quoted(value))",
      remedy:
        "find out who changed the tag, then remove it so that helix-infra sets up the instance again"
    )
  }

  private static func isHostKey(_ text: String) -> Bool { hostKey(in: text) == text }

  /// Extracts a key of the form `ssh-ed25519 AAAA…` from a line.
  private static func hostKey(in line: some StringProtocol) -> String? {
    let type = "ssh-ed25519 "
    guard let start = line.firstRange(of: type) else { return nil }
    let key = String(line[start.upperBound...].prefix { !$0.properties.isWhitespace })
    return key.isEmpty || Base64.decode(key) == nil ? nil : type + key
  }

  /// Extracts the host key that cloud-init prints between two markers (cloudinit/config/cc_keys_to_console.py).
  private static func hostKey(on console: Mapping) -> String? {
    let lines = (console["console"]?.text ?? "").split(whereSeparator: \.isNewline)
    let start = lines.lastIndex { $0.contains("BEGIN SSH HOST KEY KEYS") } ?? lines.endIndex
    return lines[start...].prefix { !$0.contains("END SSH HOST KEY KEYS") }
      .compactMap { hostKey(in: $0) }.last
  }

  /// Assigns node names to new machines.
  ///
  /// Returns a script that stores the names and host keys in tags, or nil if there are no new machines.
  ///
  /// - Throws: a `Diagnostic` when the host key of a new machine is unknown.
  mutating func assignNames(_ target: String, region: String) throws(Diagnostic) -> String? {
    var calls: [String] = []
    for index in all.indices where !all[index].isSetUp {
      let role = all[index].role.rawValue
      let taken = Set(all.compactMap(\.node))
      let free = (1...).lazy.map { "\(target)-\(role)-\($0)" }.first { !taken.contains($0) }
      let name = all[index].node ?? free ?? role
      all[index].node = name
      var pairs = [(Self.nodeTag, name), (Self.keyTag, try all[index].requiredHostKey())]
      if !all[index].hasLegacySettings { pairs.append((Self.settingsTag, "target")) }
      let tags = pairs.map {
        "{\"Key\": \(quoted($0)), \"Value\": \(quoted($1))}"
      }
      calls.append(
        "aws ec2 create-tags --resources \(shellQuoted(all[index].id))"
          + " --tags \(shellQuoted("[\(tags.joined(separator: ", "))]"))")
    }
    guard !calls.isEmpty else { return nil }
    return (["set -e", renderScript(.awsCLI(awsRegion: region))] + calls).joined(
      separator: "\n")
  }
}

extension TargetMachine {
  /// Returns the SSH host key, or throws if it is unknown.
  ///
  /// helix-infra never logs in to a machine without its host key.
  package func requiredHostKey() throws(Diagnostic) -> String {
    if let hostKey { return hostKey }
    if let consoleDenial { throw consoleDenial }
    throw Diagnostic(
      "the SSH host key of instance \(id) is unknown",
      reason:
        "the key is in neither the instance's \(TargetMachines.keyTag) tag nor its console output",
      remedy: "if the instance is still booting, run \(.resume); otherwise set the tag to the"
        + " key in its /etc/ssh/ssh_host_ed25519_key.pub, without the comment")
  }
}

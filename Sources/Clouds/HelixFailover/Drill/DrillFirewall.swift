import HelixCluster
import HelixKubernetes
import HelixModel
import HelixPackages
import HelixPlan
import HelixSpec

/// Installs the drill firewall on every machine of a target, before k3s is installed.
struct InstallDrillFirewall: ClusterOperation {
  let target: AWSSpec.Target
  let leavesDrift = true

  func resources(for spec: ClusterSpec, in inventory: Inventory) throws(Diagnostics)
    -> [any Resource]
  {
    let cluster = try K3sCluster(spec, inventory: inventory, managed: [])
    let networks: [String] = cluster.podNetworks.map(\.description) + target.drillEgress
    return cluster.members.map { (member: K3sCluster.Member) -> any Resource in
      let role: K3sNodeRole = cluster.servers.contains(member) ? .server : .agent
      return DrillFirewall(
        host: member.host, nodeName: member.nodeName,
        kubeconfig: cluster.dataDirectory(of: member.host, role).kubeletConfig,
        machines: cluster.members.map(\.host), networks: networks,
        veleroNamespace: target.restore?.veleroSchedule?.namespace)
    }
  }
}

/// Drops new connections from a drill machine's pods to anything outside the cluster.
///
/// See docs/design/failover.md#drill-isolation.
struct DrillFirewall: Resource {
  static let directory: String = "/etc/helix-drill"
  static let startTimeFile = "/run/helix-drill-started"

  /// The fact that reads whether a drill has used the machine, which then has its firewall.
  static let isInstalledFact = Fact<Bool>(
    "drill-firewall", command: "[ -d \(directory) ]",
    parse: { (answer) throws(Diagnostic) in answer.status == 0 }, summary: { "\($0)" })

  private static let addressesFact = Fact<[String]>(
    "drill-addresses",
    command:
      #"ip -o address show scope global | awk '{ sub("/.*", "", $4); print "address", $4 }'"#,
    parse: { (answer) throws(Diagnostic) in
      FactLines(answer.output).all("address").filter { IPAddress($0) != nil }
    }, summary: { $0.joined(separator: " ") })

  let host: HostName
  let nodeName: String
  /// The path of the kubelet's kubeconfig.
  let kubeconfig: String
  /// All machines of the drill, whose addresses are inside the cluster.
  let machines: [HostName]
  /// The pod networks and the destinations that the user allows.
  let networks: [String]
  /// The namespace of Velero; nil unless Velero restores the volumes.
  let veleroNamespace: String?

  var address: ResourceAddress { ResourceAddress(host: host, kind: "drill-firewall") }
  var requiredFacts: [FactQuery] { machines.map { FactQuery(Self.addressesFact, on: $0) } }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    var destinations = networks
    for machine in machines { destinations += try facts.read(Self.addressesFact, on: machine) }
    let writes: [Instruction] = files(allowing: destinations).map { Instruction.write($0) }
    return .change(
      ResourceChange(
        .create,
        fields: [FieldChange("pods may reach", after: destinations.joined(separator: ", "))],
        reason: "the copy has the credentials of the production cluster",
        steps: [
          step(
            "install", "install the drill firewall on \(host)", on: host,
            writes + activationInstructions,
            timeout: PackageManager.lockTimeout + 600)
        ]))
  }

  static func rulesScript(allowing destinations: [String]) -> String {
    renderScript(
      .drillFirewall(destinations: destinations.joined(separator: " "), started: startTimeFile))
  }

  var exemptionsScript: String {
    let velero: String = veleroNamespace ?? ""
    return renderScript(
      .drillExemptions(
        node: nodeName, kubeconfig: kubeconfig, velero: velero, started: Self.startTimeFile))
  }

  private var activationInstructions: [Instruction] {
    [
      .run(
        titled: "install nftables",
        renderScript(
          "\(ScriptLibrary.packageChange)\ncommand -v nft || helix_install_packages nftables")),
      .run(
        titled: "start the firewall",
        """
        set -e
        systemctl daemon-reload
        systemctl enable --quiet --now helix-drill-firewall.service helix-drill-exemptions.service
        nft list chain inet helix_drill forward >/dev/null
        """),
    ]
  }

  private func files(allowing destinations: [String]) -> [FileWrite] {
    let contents: [(path: String, text: String)] = [
      ("\(Self.directory)/firewall", Self.rulesScript(allowing: destinations)),
      ("\(Self.directory)/exemptions", exemptionsScript),
      ("/etc/systemd/system/helix-drill-firewall.service", Self.firewallUnit),
      ("/etc/systemd/system/helix-drill-exemptions.service", Self.exemptionsUnit),
    ]
    return contents.map { FileWrite(path: $0.path, content: TemplateText($0.text + "\n")) }
  }

  /// The unit that k3s requires, so that k3s cannot start without the rules after a reboot.
  ///
  /// It starts after nftables.service, whose default configuration flushes all rules.
  private static let firewallUnit: String = """
    [Unit]
    Description=Firewall for the pods of a failover drill
    After=nftables.service
    Before=k3s.service k3s-agent.service

    [Service]
    Type=oneshot
    RemainAfterExit=yes
    ExecStart=/bin/sh \(directory)/firewall

    [Install]
    RequiredBy=k3s.service k3s-agent.service
    """

  private static let exemptionsUnit: String = """
    [Unit]
    Description=Exemptions from the firewall of a failover drill
    Requires=helix-drill-firewall.service
    After=helix-drill-firewall.service

    [Service]
    # With a user, systemd sets HOME, where kubectl caches API discovery.
    User=root
    ExecStart=/bin/sh -c 'while sleep 2; do /bin/sh \(directory)/exemptions; done'
    Restart=always

    [Install]
    WantedBy=multi-user.target
    """
}

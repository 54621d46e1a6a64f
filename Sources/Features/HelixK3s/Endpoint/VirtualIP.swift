import HelixCluster
import HelixModel
import HelixPackages
import HelixPlan
import HelixSpec

/// The virtual IP of the API, which the distribution's keepalived assigns to one server at a time.
///
/// A server releases the address while Scripts/vip-check.sh fails. The address does not fail back (keepalived.conf(5):
/// `track_script` of weight 0, `nopreempt`).
struct VirtualIP: Resource {
  static let kind = "k3s-address"
  let cluster: K3sCluster
  let member: K3sCluster.Member
  let ipAddress: String
  let location: SourceLocation

  private static let directory = "/etc/keepalived"
  static let configPath = "\(directory)/keepalived.conf"
  private static let healthCheckPath = "\(directory)/k3s-api"
  private static let configHeader = "# Written by helix-infra"

  var address: ResourceAddress { Self.address(on: member.host) }

  static func address(on host: HostName) -> ResourceAddress {
    ResourceAddress(host: host, kind: kind)
  }

  private var fact: Fact<VirtualIPState> { VirtualIPState.fact(ipAddress) }

  /// The state of every server, needed to find the holder of the virtual IP and the peer addresses.
  var requiredFacts: [FactQuery] {
    cluster.servers.map { FactQuery(fact, on: $0.host) } + cluster.facts.clusterState
  }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    var serverStates: [HostName: VirtualIPState] = [:]
    for server in cluster.servers where facts.isReachable(server.host) {
      serverStates[server.host] = try facts.read(fact, on: server.host)
    }
    guard let state = serverStates[member.host] else {
      return .unchanged(reason: "the host was not queried")
    }
    if let obstacle = preflightRefusal(state, serverStates) { return .refused(obstacle) }
    // A server whose peers or authentication differ from those of an edited file would also claim the address. A refusal
    // would block a failback or a recovery.
    let edited: [HostName] = serverStates.filter { $0.value.ownership == .edited }.keys.sorted()
    guard edited.isEmpty else {
      return .unchanged(
        reason: "a keepalived configuration was edited", warning: editedConfigWarning(edited))
    }
    if state.isActive, serverStates.count < cluster.servers.count {
      return .unchanged(
        reason: "a server is unreachable, so the keepalived peer list is not updated")
    }
    let peers: [String] = try peerAddresses(state, serverStates, &facts)
    let text = keepalivedConfig(state, peers: peers, routerID: routerID(serverStates))
    let unit = facts.observation.value(of: K3sHostState.fact, on: member.host)?.unit(.server)
    let check = addingFlannelCheck(
      to: healthCheckScript(peers: peers), state, service: unit?.name ?? K3sNodeRole.server.service)
    guard state.config != text || state.healthCheckScript != check || !state.isActive else {
      let activeHolders = serverStates.filter(\.value.hasVirtualIP).keys.sorted()
      return .unchanged(
        reason: state.hasVirtualIP
          ? "holds virtual IP \(ipAddress)" : "on standby for virtual IP \(ipAddress)",
        warning: activeHolders.count > 1 ? splitBrainWarning(activeHolders) : nil)
    }
    if state.sourceAddress.isEmpty { return .refused(otherNetworkError) }
    if state.cannotInstallPackages { return .refused(noPackageManagerError) }
    let files = [
      (Self.configPath, state.config, text), (Self.healthCheckPath, state.healthCheckScript, check),
    ]
    var change = ResourceChange(
      state.isActive ? .update : .create,
      fields: state.missingPackages.map { FieldChange("package \($0)", after: "installed") }
        + files.filter { $0.1 != $0.2 }.map {
          FieldChange($0.0, diff: unifiedDiff(from: $0.1, to: $0.2)).markedAsGenerated
        },
      reason: changeReason(state, config: text),
      steps: [step(config: text, check: check, waitsForAddress: state.usesMulticast)])
    // Active peers must list a new server before it sends VRRP advertisements, and a lost one until it is removed.
    let activePeers: [ResourceAddress] =
      state.isActive ? [] : serverStates.filter(\.value.isActive).keys.sorted().map(Self.address)
    let removals: [ResourceAddress] = cluster.lostNodes.names.sorted().map {
      ResourceAddress(host: HostName($0), kind: K3sResourceType.removal)
    }
    change.dependencies = Dependency.on(activePeers + removals, .succeededIfChanged)
    if state.usesMulticast { change.warnings.append(unicastSwitchWarning) }
    return .change(change)
  }

  private func changeReason(_ state: VirtualIPState, config: String) -> String {
    guard state.isActive else { return "keepalived is not running for virtual IP \(ipAddress)" }
    return state.config == config ? "health check differs" : "keepalived configuration differs"
  }

  private func preflightRefusal(_ state: VirtualIPState, _ serverStates: [HostName: VirtualIPState])
    -> Diagnostic?
  {
    if let owner = permanentOwner(serverStates) {
      return refusal(
        "virtual IP \(ipAddress) is the address of the server \(owner)",
        "keepalived would remove the address from that server when it moves the virtual IP",
        unusedAddressAdvice)
    }
    if state.isBehindRouter { return otherNetworkError }
    if state.ownership == .unmanaged {
      return refusal(
        "\(member.host) has an unmanaged keepalived configuration",
        "\(Self.configPath) has settings that helix-infra did not write, and would overwrite",
        "if that keepalived manages the address, set k3s.endpoint to \(ipAddress) in cluster.yaml;"
          + " otherwise move the file aside, which removes its addresses and routes at the next apply"
      )
    }
    if let other = serverStates.sorted(by: { $0.key < $1.key }).first(where: {
      $0.value.hasVirtualIP && !$0.value.isActive
    }) {
      return refusal(
        "virtual IP \(ipAddress) is already assigned to \(other.key)",
        "it is an address of that host, or kube-vip or another program manages it",
        "\(unusedAddressAdvice); to replace such a program, stop it first; to inspect the"
          + " address, run: \(.asRoot("ip address show to \(ipAddress)", on: other.key))")
    }
    // The answer may come from an unreachable server, or from one whose keepalived has released the address since.
    guard state.isInUseElsewhere, serverStates.count == cluster.servers.count,
      !serverStates.values.contains(where: { $0.hasVirtualIP || $0.manages(ipAddress) })
    else { return nil }
    return refusal(
      "virtual IP \(ipAddress) is in use by another machine",
      "another device on the network responds at that address",
      "choose an unused address, or set k3s.endpoint to \(ipAddress) in cluster.yaml if it forwards to the servers"
    )
  }

  /// Returns the server whose own address is declared as the virtual IP.
  ///
  /// An inventory may also reach a server through an existing virtual IP, which is harmless.
  private func permanentOwner(_ serverStates: [HostName: VirtualIPState]) -> HostName? {
    guard !serverStates.values.contains(where: { $0.manages(ipAddress) }) else { return nil }
    return cluster.servers.first { server in
      IPAddress(server.address).map { $0 == IPAddress(ipAddress) } == true
        || serverStates[server.host]?.dependsOn(ipAddress) == true
    }?.host
  }

  private var unusedAddressAdvice: Remedy {
    "choose an unused address, or write \"endpoint: \(ipAddress)\" in cluster.yaml"
  }

  private var otherNetworkError: Diagnostic {
    refusal(
      "virtual IP \(ipAddress) is not on the same network as \(member.host)",
      "a virtual IP must be on the servers' layer 2 network",
      "choose an unused address on that network")
  }

  private func editedConfigWarning(_ hosts: [HostName]) -> Diagnostic {
    Diagnostic(
      "keepalived is not updated on any server, or set up on new ones",
      reason: "\(Self.configPath) has your additions on \(shortList(hosts.map(\.rawValue)))",
      remedy: "set k3s.endpoint to \(ipAddress) in cluster.yaml and manage keepalived yourself,"
        + " or remove the additions if you no longer need them",
      at: .source(location), severity: .warning)
  }

  /// A reload from multicast to unicast replaces the VRRP instance (keepalived vrrp.c, `vrrp_exist`).
  private var unicastSwitchWarning: Diagnostic {
    Diagnostic(
      "virtual IP \(ipAddress) will be unreachable for a few seconds",
      reason: "keepalived on \(member.host) switches from multicast to unicast,"
        + " so that it cannot conflict with other VRRP routers",
      remedy: "apply when clients of the API can tolerate the interruption",
      at: .source(location), severity: .warning)
  }

  private var noPackageManagerError: Diagnostic {
    refusal(
      "cannot install keepalived and curl on \(member.host)",
      "virtual IP \(ipAddress) requires both, and the host has no apt, dnf or zypper that installs packages"
        + " without a reboot",
      "install keepalived and curl on the host, then run \(.resume)")
  }

  private func splitBrainWarning(_ holders: [HostName]) -> Diagnostic {
    Diagnostic(
      "\(holders.map(\.rawValue).joined(separator: " and ")) hold virtual IP \(ipAddress) at the same time",
      reason: "a firewall is dropping VRRP (IP protocol 112) between the servers",
      remedy: "allow IP protocol 112 between the servers", at: .source(location), severity: .warning
    )
  }

  private func refusal(_ summary: String, _ reason: String, _ remedy: Remedy) -> Diagnostic {
    Diagnostic(
      summary, reason: reason, remedy: remedy, at: member.place)
  }
}

extension VirtualIP {
  /// Returns the VRRP router ID, shared by all servers of the cluster.
  ///
  /// Servers with different IDs would each hold the virtual IP, so an installed ID is kept when the cluster is renamed.
  /// Other routers in the network may have the same ID, so advertisements must never be multicast.
  private func routerID(_ serverStates: [HostName: VirtualIPState]) -> Int {
    let installed: [Int] = cluster.servers.compactMap {
      serverStates[$0.host]?.routerID(of: ipAddress)
    }
    return installed.first
      ?? "\(cluster.name) \(ipAddress)".utf8.reduce(7) { ($0 * 31 + Int($1)) % 255 } + 1
  }

  /// Returns the addresses of the other servers in the network of the virtual IP.
  ///
  /// A server that left only the inventory stays listed, because it would claim the address without advertisements.
  private func peerAddresses(
    _ state: VirtualIPState, _ serverStates: [HostName: VirtualIPState], _ facts: inout FactReader
  ) throws(Diagnostic) -> [String] {
    let declared: [String] = cluster.servers.filter { $0.host != member.host }.map {
      serverStates[$0.host]?.sourceAddress ?? $0.address
    }
    let others: [String] = cluster.servers.flatMap { serverStates[$0.host]?.peers ?? [] }.uniqued()
      .filter { !declared.contains($0) && $0 != state.sourceAddress && $0 != ipAddress }
    guard !others.isEmpty else { return declared }
    let clusterState = try ClusterState.read(cluster, for: .apply, &facts)
    guard !clusterState.isNew else { return declared }
    // A stopped cluster lists no nodes. If a declared address is new too, the others are former addresses.
    let hasUndeclaredServer: Bool =
      clusterState.runningServers.isEmpty
      ? Set(declared).isSubset(of: state.peers) : !clusterState.undeclaredServers.isEmpty
    return hasUndeclaredServer ? declared + others : declared
  }

  /// Returns keepalived.conf.
  ///
  /// The health check takes up to five seconds, and keepalived counts a timeout as a failure. keepalived starts no new
  /// check while the previous check is running. A reload preserves the check's state if the script keeps its name
  /// (keepalived vrrp_scheduler.c, `vrrp_script_thread`; vrrp.c, `clear_diff_script`).
  private func keepalivedConfig(_ state: VirtualIPState, peers: [String], routerID: Int) -> String {
    // Without a peer, keepalived uses multicast, and competes with any router of the same ID (keepalived vrrp.c,
    // `vrrp_complete_instance` and `vrrp_check_packet`). A single server therefore advertises to the virtual IP,
    // on which keepalived 2.1 and later does not listen (`open_vrrp_read_socket`).
    let recipients: String = (peers.isEmpty ? [ipAddress] : peers).map { "    \($0)\n" }.joined()
    let rank = cluster.servers.firstIndex(of: member) ?? 0
    return """
      \(Self.configHeader): the servers of \(cluster.name) hold \(ipAddress) together.
      global_defs {
        enable_script_security
        script_user root
      }
      vrrp_script k3s {
        script "\(Self.healthCheckPath)"
        interval 1
        timeout 10
        fall 2
        rise 2
      }
      vrrp_instance k3s {
        state BACKUP
        nopreempt
        interface \(state.interface)
        virtual_router_id \(routerID)
        priority \(200 - rank)
        advert_int 1
        unicast_src_ip \(state.sourceAddress)
        unicast_peer {
      \(recipients)  }
        virtual_ipaddress {
          \(ipAddress) dev \(state.interface)
        }
        track_script {
          k3s
        }
      }

      """
  }

  private func healthCheckScript(peers: [String]) -> String {
    renderScript(
      .vipCheck(
        port: cluster.apiPort, tls: cluster.dataDirectory(of: member.host, .server).tls,
        arguments: peers.map(cluster.hostAndPort))) + "\n"
  }

  /// Returns the health check preceded by Scripts/vip-flannel-check.sh, or unchanged without flannel.
  private func addingFlannelCheck(to check: String, _ state: VirtualIPState, service: String)
    -> String
  {
    guard cluster.providesNetwork else { return check }
    let flannel = renderScript(
      .vipFlannelCheck(address: ipAddress, interface: state.interface, service: service))
    return check.replacing("#!/bin/sh", with: flannel)
  }

  /// A script that sets the SELinux type of the health check.
  ///
  /// keepalived can read k3s's keys and connect to the API port only through a script of this type (selinux-policy
  /// policy/modules/contrib/keepalived.te).
  private static let selinuxLabelScript = """
    if selinuxenabled 2>/dev/null; then chcon -t keepalived_unconfined_script_exec_t \(healthCheckPath) || true; fi
    """

  /// Waits for the address after a reload that releases it, so that later tasks can reach the API.
  ///
  /// The reload is asynchronous. A timeout is not an error, because a server whose k3s is stopped never gets the address.
  private var addressWait: Instruction {
    .run(
      titled: "wait for the virtual IP",
      """
      for _ in $(seq 10); do
        sleep 3
        if ip -o address show to \(shellQuoted(ipAddress)) | grep -q .; then break; fi
      done
      """)
  }

  private func step(config: String, check: String, waitsForAddress: Bool) -> Step {
    step(
      "keepalived", "set up keepalived for virtual IP \(ipAddress) on \(member.host)",
      on: member.host,
      [
        .run(
          titled: "install keepalived and curl if they are missing",
          renderScript(.installKeepalived)),
        .write(FileWrite(path: Self.healthCheckPath, content: TemplateText(check), mode: "0755")),
        .run(titled: "label the health check for SELinux", Self.selinuxLabelScript),
        .write(FileWrite(path: Self.configPath, content: TemplateText(config))),
        .run(script: "systemctl enable --quiet keepalived\nsystemctl reload-or-restart keepalived"),
      ] + (waitsForAddress ? [addressWait] : []), timeout: 600 + PackageManager.lockTimeout)
  }
}

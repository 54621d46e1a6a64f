@testable import HelixAWS
import HelixApp
import HelixCluster
@testable import HelixClusterRecord
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

@testable import HelixFailover

@Suite("the inventory and k3s settings of an EC2 target")
struct TargetSettingsTests {
  private let folder: ScratchFolder

  init() throws { folder = try ScratchFolder() }

  /// Reads a project with one server and one agent at each site; each argument is the content of a flow mapping.
  private func preview(
    k3s: String = "", vars: String = "", host: String = "", target: String = "", top: String = ""
  ) throws -> TargetPreview {
    try folder.write(
      """
      servers:
        vars: { \(vars) }
        hosts: { a: { ansible_host: 192.0.2.11, lan: 192.0.2.11, \(host) } }
      agents: { hosts: { b: { ansible_host: 192.0.2.21 } } }
      site: { children: { servers: {}, agents: {} }, vars: { rack: parent } }
      storage: { hosts: { nas: { ansible_host: 192.0.2.31 } } }
      """, to: "inventory/hosts.yaml")
    try folder.write(
      """
      cluster: home
      k3s: { version: v1.31.12+k3s1, servers: servers, agents: agents, token: { secret: token }, \(k3s) }
      \(top)
      """, to: "inventory/cluster.yaml")
    try folder.write(
      """
      region: eu-central-1
      targets:
        pilot: { platform: ec2, agents: 1, snapshot-bucket: backups,
          \(target) }
      """, to: "inventory/aws.yaml")
    let home = try Project.inventory(folder.file("inventory"), reader: DiskSourceReader())
    return try TargetPreview(FailoverTarget("pilot", in: home), beside: home, vault: nil)
  }

  private func cluster(_ inventory: Inventory) throws -> K3sCluster {
    try K3sCluster(inventory.failoverSpecs().cluster, inventory: inventory, managed: [])
  }

  private func serverSettings(_ inventory: Inventory) throws -> K3sSettings {
    let found = try cluster(inventory)
    return found.settings(of: found.servers[0].host, .server)
  }

  private func problems(_ preview: TargetPreview) throws -> [String] {
    try TargetSettingChecks(preview, preparation: nil).problems.map {
      "\($0.severity): \($0.summary)"
    }
  }

  @Test(
    "does not inherit addresses and interfaces, even from templates that only the primary site can render"
  )
  func addresses() throws {
    let found = try preview(
      k3s:
        "config: { flannel-iface: wg0, bind-address: 0.0.0.0 }, server-config: { advertise-address: '{{ lan }}',"
        + " etcd-arg: ['listen-metrics-urls=http://192.0.2.11:2381', snapshot-count=5],"
        + " kube-proxy-arg: ['metrics-bind-address=0.0.0.0:10249'] }",
      vars:
        "k3s_config: '{{ own }}', own: { node-ip: '{{ lan }}', etcd-s3-folder: home, debug: true }")
    let settings = try serverSettings(found.inventory)
    for key in ["flannel-iface", "advertise-address", "node-ip"] { #expect(settings[key] == nil) }
    #expect(settings.words(of: "bind-address") == ["0.0.0.0"])
    #expect(settings.words(of: "etcd-arg") == ["snapshot-count=5"])
    #expect(settings.words(of: "kube-proxy-arg") == ["metrics-bind-address=0.0.0.0:10249"])
    #expect(settings.words(of: "etcd-s3-folder") == ["helix-pilot"])
    #expect(settings.words(of: "debug") == ["true"])
  }

  @Test("keeps the load balancer, through which agents find servers whose names have changed")
  func loadBalancer() throws {
    let found = try preview(k3s: "config: { disable-apiserver-lb: true }")
    #expect(try serverSettings(found.home)["disable-apiserver-lb"] != nil)
    #expect(try serverSettings(found.inventory)["disable-apiserver-lb"] == nil)
  }

  @Test("omits an inherited setting that uses a host variable, and warns until it has a default")
  func undefinedVariables() throws {
    let warning = "warning: target pilot does not inherit these k3s settings: "
    let found = try preview(vars: "k3s_config: { node-label: ['lan={{ lan }}'], debug: true }")
    let settings = try serverSettings(found.inventory)
    #expect(settings["node-label"] == nil && settings.words(of: "debug") == ["true"])
    #expect(try problems(found) == [warning + "node-label"])
    let whole = try preview(vars: "k3s_config: '{{ own }}'", host: "own: { node-label: [a=b] }")
    #expect(try problems(whole) == [warning + "all of k3s_config"])
    let fixed = try preview(vars: "k3s_config: { node-label: ['lan={{ lan | default(1) }}'] }")
    #expect(try problems(fixed).isEmpty)
    #expect(throws: Diagnostics.self) {
      _ = try preview(vars: "k3s_config: { node-label: ['lan={{ typo }}'] }")
    }
  }

  @Test("overrides replace lists, remove keys per role and win over variables, only at the target")
  func overrides() throws {
    let found = try preview(
      k3s: "config: { debug: true, node-label: [a=b] }, server-config: { disable: [servicelb] }",
      vars: "k3s_config: { node-label+: [c=d] }",
      target:
        "k3s: { config: { node-label: [e=f] }, server-config: { debug: null, disable: [], node-ip: null } }"
    )
    let server = try serverSettings(found.inventory)
    #expect(server.words(of: "node-label") == ["e=f"])
    #expect(server["debug"] == nil && server["disable"] == nil)
    // The join script of elastic agents uses these settings.
    let agent = try cluster(found.inventory).agentSettings
    #expect(agent.words(of: "node-label") == ["e=f"])
    #expect(agent.words(of: "debug") == ["true"])
    let primary = try serverSettings(found.home)
    #expect(primary.words(of: "node-label") == ["a=b", "c=d"])
  }

  @Test(
    "refuses an override at its position in aws.yaml",
    arguments: [
      "token: null", "cluster-cidr: 10.9.0.0/16", "service-cidr: null", "cluster-dns: 10.43.0.11",
      "cluster-domain: a.b", "secrets-encryption: false", "etcd-s3-folder: a",
      "disable+: [traefik]",
      "disabel: null", "disabel: [traefik]", "node-ip: eth0",
    ])
  func refusedOverrides(setting: String) throws {
    let errors = try #require(throws: Diagnostics.self) {
      _ = try preview(target: "k3s: { server-config: { \(setting) } }")
    }
    let location = try #require(errors.all.first?.location)
    #expect(location.file.hasSuffix("aws.yaml"))
    #expect([location.line, location.column] == [4, 29])
  }

  @Test("reports cluster-wide settings that a replaced list or a host variable would lose")
  func lostSettings() throws {
    let found = try problems(
      preview(
        k3s: "server-config: { kube-apiserver-arg: [encryption-provider-config=/etc/keys] }",
        host: "k3s_config: { cluster-domain: a.b }",
        target: "k3s: { server-config: { kube-apiserver-arg: [v=2] } }"))
    let expected = [
      "error: a failover target cannot override \"encryption-provider-config\" in kube-apiserver-arg",
      "error: target pilot does not inherit the k3s setting \"cluster-domain\"",
    ]
    #expect(found == expected)
  }

  @Test("machines that an earlier version set up keep their settings")
  func legacyMachines() throws {
    let found = try preview(
      k3s: "config: { flannel-iface: ens5 }", vars: "k3s_config: { debug: true }")
    var machine = found.target.exampleServer
    machine.hasLegacySettings = true
    let file = TargetHostsFile("pilot", beside: found.home)
    try file.write([machine], for: .failover)
    let settings = try serverSettings(Project.inventory(file.path, reader: DiskSourceReader()))
    #expect(settings.words(of: "flannel-iface") == ["ens5"])
    #expect(settings["debug"] == nil)
  }

  @Test("an earlier version's hosts file stays usable if node-ip renders to a DNS name")
  func releasedHostsFile() throws {
    try folder.write(
      "k3s_config: { node-ip: '{{ ansible_host }}', flannel-iface: ens5 }",
      to: "inventory/group_vars/servers.yaml")
    _ = try preview()
    let name = "ec2-192-0-2-1.eu-central-1.compute.amazonaws.com"
    let path = try folder.write(
      """
      all:
        vars:
          helix_place: pilot
          helix_cluster: { k3s: { endpoint: \(name), server-config: { etcd-s3-folder: helix-pilot } } }
        hosts:
          pilot-server-1: { ansible_host: \(name), ansible_ssh_common_args: "" }
        children:
          agents: { hosts: {  } }
          servers: { hosts: { pilot-server-1: {} } }
      """, to: "inventory/hosts-pilot.yaml")
    let settings = try serverSettings(Project.inventory(path, reader: DiskSourceReader()))
    #expect(settings["node-ip"] == nil)
    #expect(settings.words(of: "flannel-iface") == ["ens5"])
  }

  @Test(
    "does not copy a collection of plaintext credentials to the hosts file",
    arguments: ["passwords: { sudo: hunter2 }", "api_tokens: [hunter2]"])
  func credentialCollections(variable: String) throws {
    let found = try preview(vars: "\(variable), secrets: { a: { secret: kept } }")
    let text = try TargetHostsFile("pilot", beside: found.home)
      .text([found.target.exampleServer], for: .failover)
    #expect(!text.contains("hunter2") && text.contains("kept"), "\(text)")
  }

  @Test("inherits vars with their precedence, but no credential in plain text")
  func variables() throws {
    let found = try preview(
      vars:
        #"rack: child, mode: 0640, db_password: hunter2, raw: !unsafe '{{ a }}', note: "a, b\n'c'","#
        + #" sealed: !vault "$ANSIBLE_VAULT;1.1;AES256\n3031\n", ansible_ssh_extra_args: -J jump"#,
      top: "rollout: { hooks: { before: [{ run: date, hosts: a }] } }")
    let before = try #require(found.home.host("a")).variables
    let after = try #require(found.inventory.host("pilot-server-1")).variables
    for name in ["rack", "mode", "raw", "note"] {
      #expect(after[name]?.value == before[name]?.value)
    }
    for name in ["mode", "sealed"] { #expect(after[name]?.sourceText == before[name]?.sourceText) }
    for name in ["db_password", "ansible_ssh_extra_args", "lan"] { #expect(after[name] == nil) }
    let warnings = try problems(found)
    #expect(warnings == ["warning: target pilot does not inherit these variables: db_password"])
  }

  @Test("gives Ansible's ssh the host keys of the machines")
  func knownHosts() throws {
    let found = try preview()
    let machine = found.target.exampleServer
    try TargetHostsFile("pilot", beside: found.home).write([machine], for: .drill)
    let name = "inventory/.hosts-pilot.known_hosts"
    #expect(folder.text(of: name) == "\(machine.publicName) \(machine.hostKey ?? "")\n")
    let arguments: [String] = found.inventory.hosts[0].connection.sshArguments.map(\.value)
    #expect(arguments.last == "GlobalKnownHostsFile=\"\(folder.file(name))\"")
  }

  @Test("the preparation playbook selects only the target's machines, and cannot install k3s")
  func playbook() throws {
    let found = try preview(target: "prepare: '\(folder.file("prepare.yaml"))'")
    let request = PlanRequest(inventory: folder.file("inventory"), playbooks: [])
    #expect(throws: Diagnostic.self) { _ = try found.preparation(request, .core) }
    try folder.write(
      "- { hosts: 'site:storage', gather_facts: false, tasks: [{ copy: { dest: /a, content: b } }] }",
      to: "prepare.yaml")
    let hosts: [HostName] = try found.preparation(request, .core)?.hosts ?? []
    #expect(hosts.sorted() == ["pilot-agent-1", "pilot-server-1"])
    try folder.write(
      "- { hosts: site, become: true, roles: [helix.infra.k3s] }", to: "prepare.yaml")
    #expect(throws: Diagnostic.self) { _ = try found.preparation(request, .core) }
  }

  @Test("checks every new machine, including the files that k3s needs there")
  func machineChecks() throws {
    let path = folder.file("kubelet.yaml")
    let inventory = try preview(k3s: "agent-config: { kubelet-arg: [config=\(path)] }").inventory
    let resources = try CheckNewMachines(hosts: inventory.clusterMembers)
      .resources(for: inventory.failoverSpecs().cluster, in: inventory)
    let addresses: [ResourceAddress] = resources.map { $0.address }
    #expect(addresses.contains(ResourceAddress(host: "pilot-agent-1", kind: "k3s-host")))
    let script = try #require(resources.last as? MachineRequirements).missingFact.request.command
    #expect(try run("/bin/sh", ["-c", script]).output == "missing \(path)\n")
    try folder.write("", to: "kubelet.yaml")
    #expect(try run("/bin/sh", ["-c", script]).output == "")
  }

  @Test("the checks can block neither a failback nor a move that has begun to stop the active site")
  func resumedMoves() {
    var record = ClusterRecord(cluster: "home")
    #expect(record.beginsFailover(to: "pilot", from: .lastSnapshot))
    #expect(!record.beginsFailover(to: "pilot", from: .ownData))
    record.stage = .moving
    #expect(!record.beginsFailover(to: "pilot", from: .lastSnapshot))
    record.stage = .serving
    record.place = "pilot"
    #expect(!record.beginsFailover(to: "pilot", from: .lastSnapshot))
    #expect(!record.beginsFailover(to: .home, from: .lastSnapshot))
  }
}

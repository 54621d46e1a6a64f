import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the virtual IP of the API")
struct VirtualIPTests {
  private static let address = "192.0.2.100"
  private static let unassignedOutput = "source 192.0.2.1\ninterface eth0\n"
  private static let assignedOutput = "holds\n\(unassignedOutput)"

  /// Plans servers with the given fact output; servers not in `answers` report the virtual IP as free.
  private func plan(
    _ answers: [HostName: String], profile: String = "fresh", setting: String = "", servers: Int = 3
  )
    throws -> Plan
  {
    var cluster = try K3sCaseCluster(
      (1...servers).map { "server master-\($0) \(profile)\n" }.joined() + setting)
    cluster.endpoint = Self.address
    cluster.usesVirtualIP = true
    let observation = try cluster.observation { host, fact in
      guard "\(fact)".hasPrefix("shared-address") else { return nil }
      return "\(answers[host] ?? Self.unassignedOutput)whole\n"
    }
    return try planCluster(cluster, observation)
  }

  @Test("configures a free virtual IP with a distinct priority for each server")
  func freeAddress() throws {
    let texts = try keepalivedConfigs(plan([:]))
    #expect(texts.count == 3)
    let priorities = texts.values.compactMap { $0.firstMatch(of: /priority (\d+)/)?.1 }
    #expect(Set(priorities).count == 3)
    #expect(texts.values.allSatisfy { $0.contains("state BACKUP\n  nopreempt") })
  }

  @Test(
    "refuses a virtual IP that is in use or that keepalived cannot manage",
    arguments: [
      ("answered\n\(unassignedOutput)", "virtual IP \(address) is in use by another machine"),
      (assignedOutput, "virtual IP \(address) is already assigned to master-2"),
      (
        "elsewhere\n\(unassignedOutput)",
        "virtual IP \(address) is not on the same network as master-2"
      ),
      ("source \ninterface \n", "virtual IP \(address) is not on the same network as master-2"),
      ("\(unassignedOutput)uninstallable\n", "cannot install keepalived and curl on master-2"),
      (
        "\(unassignedOutput)ownership unmanaged\n",
        "master-2 has an unmanaged keepalived configuration"
      ),
    ])
  func refusesUnusableAddress(answer: String, summary: String) throws {
    let refusals = try plan(["master-2": answer]).refusals
    #expect(refusals.map(\.summary).contains(summary), "\(refusals)")
  }

  @Test(
    "refuses a server's own address, and does not advise removing it",
    arguments: [
      (assignedOutput, " at=\(address)"), ("\(assignedOutput)active\n", " at=\(address)"),
      ("holds\nsource \ninterface eth1\n", " at=master-4.example.org"),
      ("\(assignedOutput)active\nconfig   unicast_src_ip \(address)\n", ""),
    ])
  func refusesOwnAddress(answer: String, option: String) throws {
    let refusals = try plan(["master-4": answer], setting: "server master-4 fresh\(option)")
      .refusals
    let refusal = try #require(refusals.first { $0.summary.contains("virtual IP") })
    #expect(refusal.summary == "virtual IP \(Self.address) is the address of the server master-4")
    #expect(
      refusal.remedy?.text
        == #"choose an unused address, or write "endpoint: \#(Self.address)" in cluster.yaml"#)
  }

  @Test("accepts an inventory that reaches a server through the existing virtual IP")
  func connectsThroughVirtualIP() throws {
    let answer = "\(Self.assignedOutput)active\nconfig     \(Self.address) dev eth0\n"
    let plan = try plan(["master-4": answer], setting: "server master-4 fresh at=\(Self.address)")
    #expect(!plan.refusals.contains { $0.summary.contains("virtual IP") })
  }

  /// Returns the fact output of servers that already run keepalived with the planned files.
  ///
  /// `edit` can modify those files first.
  private func runningServerOutputs(
    edit: (_ config: inout String, _ check: inout String) -> Void = { _, _ in }
  ) throws -> [HostName: String] {
    let (configs, checks) = (
      try keepalivedConfigs(plan([:])), try writtenFiles("k3s-api", plan([:]))
    )
    var answers: [HostName: String] = [:]
    for (host, planned) in configs {
      var (config, check) = (planned, checks[host] ?? "")
      edit(&config, &check)
      let lines =
        config.split(separator: "\n").map { "config \($0)\n" }
        + check.split(separator: "\n").map { "check \($0)\n" }
      answers[host] = "\(Self.assignedOutput)active\n" + lines.joined()
    }
    return answers
  }

  @Test("reports no conflict while keepalived runs for the address, although no server holds it")
  func addressWithoutHolder() throws {
    let answers = try runningServerOutputs().mapValues {
      $0.replacing("holds\n", with: "answered\n")
    }
    #expect(try plan(answers).refusals.isEmpty)
  }

  @Test(
    "a server that left the inventory stays a peer until it has left the cluster",
    arguments: [
      ("server", "ready voter", true), ("server", "gone", false), ("stopped-server", "gone", true),
    ])
  func undeclaredPeer(profile: String, node: String, isKept: Bool) throws {
    var answers = try runningServerOutputs { config, _ in
      config.replace("unicast_peer {\n", with: "unicast_peer {\n    192.0.2.77\n")
    }
    if profile == "server" { answers["master-2"] = nil }
    let plan = try plan(answers, profile: profile, setting: "node master-4 \(node)")
    let lists = try keepalivedConfigs(plan).values.map { $0.contains(" 192.0.2.77\n") }
    #expect(lists == [isKept, isKept, isKept])
  }

  @Test(
    "a lost server leaves the peer lists only after its removal has succeeded",
    arguments: ["server master-3 silent as=third\nhost-config master-3 node-name third", ""])
  func lostPeer(declaration: String) throws {
    var cluster = try K3sCaseCluster(
      """
      server master-1 server
      server master-2 server
      \(declaration)
      node third voter
      lost third
      """)
    (cluster.endpoint, cluster.usesVirtualIP) = (Self.address, true)
    let observation = try cluster.observation { _, _ in nil }
    let removal = try #require(
      try planCluster(cluster, observation).changes.first { $0.action == .delete })
    let k3s = try K3sCluster(
      #require(cluster.inventory.cluster), inventory: cluster.inventory, managed: [])
    #expect(try change(on: k3s).dependencies.targets(.succeededIfChanged) == [removal.address])
  }

  /// Returns the change of the first server, if no server runs keepalived.
  private func change(on cluster: K3sCluster, network: String = "192.0.2.") throws -> ResourceChange
  {
    let resource = try #require(cluster.virtualIPResources.first)
    var observation = Observation()
    for (index, query) in resource.requiredFacts.prefix(cluster.servers.count).enumerated() {
      let output = "source \(network)\(index + 1)\ninterface eth0\nwhole\n"
      observation.hosts[query.host] = .answered([
        query.request.id: FactAnswer(status: 0, output: output)
      ])
    }
    var facts = FactReader(observation: observation, fingerprints: PlainFingerprints())
    guard case .change(let change) = try resource.compare(&facts) else {
      throw Diagnostic("no change")
    }
    return change
  }

  @Test("keeps the router ID of a renamed cluster, and gives it to a new server")
  func keepsRouterID() throws {
    var answers = try runningServerOutputs { config, _ in
      config.replace(/virtual_router_id \d+/, with: "virtual_router_id 7")
      config.replace(/the servers of \S+/, with: "the servers of old")
    }
    answers["master-1"] = nil
    let configs = try keepalivedConfigs(plan(answers))
    #expect(configs.values.map { $0.contains("virtual_router_id 7\n") } == [true, true, true])
  }

  @Test("changes keepalived on no server while one has the user's additions")
  func editedConfig() throws {
    let plan = try plan(["master-2": "\(Self.assignedOutput)active\nownership edited\n"])
    #expect(try plan.refusals.isEmpty && keepalivedConfigs(plan).isEmpty)
    #expect(plan.warnings.count { $0.summary.contains("keepalived") } == 1)
  }

  @Test("a missing route does not block a plan that leaves keepalived unchanged")
  func missingRouteDuringOutage() throws {
    let plan = try plan(
      ["master-2": "source \ninterface \nactive\n"], profile: "server",
      setting: "server master-4 silent")
    #expect(!plan.refusals.contains { $0.summary.contains("virtual IP") })
  }

  @Test(
    "a single server gets a unicast peer, and only a switch from multicast warns and waits",
    arguments: ["", "config 192.0.2.2\n"])
  func singleServer(peers: String) throws {
    let answer = "\(Self.assignedOutput)active\nconfig unicast_peer {\n\(peers)config }\n"
    let plan = try plan(["master-1": answer], servers: 1)
    let config = try #require(try keepalivedConfigs(plan)["master-1"])
    #expect(config.contains("unicast_peer {\n    \(Self.address)\n  }"))
    let warns = plan.warnings.contains { $0.summary.contains("for a few seconds") }
    let step = try #require(plan.graph.steps.first { $0.id.name == "keepalived" })
    let waits = "\(step.instructions)".contains("wait for the virtual IP")
    #expect(warns == peers.isEmpty && waits == peers.isEmpty)
  }

  @Test("the plan shows the packages that it installs")
  func packages() throws {
    let changes = try plan(["master-2": "\(Self.unassignedOutput)missing keepalived\n"]).changes
    let installing = changes.filter {
      $0.fields.contains(FieldChange("package keepalived", after: "installed"))
    }
    #expect(installing.map(\.address) == [VirtualIP.address(on: "master-2")])
  }

  @Test("warns about dropped VRRP traffic if several servers hold the virtual IP")
  func multipleHolders() throws {
    let plan = try plan(runningServerOutputs())
    #expect(
      plan.warnings.contains { $0.reason?.contains("dropping VRRP") == true }, "\(plan.warnings)")
  }

  @Test("updates the health check of version 0.1 without restarting k3s")
  func updatesLegacyHealthCheck() throws {
    let answers = try runningServerOutputs { config, check in
      config = config.replacing("timeout 10", with: "timeout 2")
      check = """
        #!/bin/sh
        exec curl --silent --insecure --max-time 1 --output /dev/null https://127.0.0.1:6443/version

        """
    }
    let updated = try plan(answers, profile: "server")
    let changes = updated.changes.filter { $0.address.kind == VirtualIP.kind }
    #expect(changes.map(\.action) == [.update, .update, .update])
    #expect(changes.allSatisfy { $0.fields.count == 2 })
    let current = try plan(runningServerOutputs(), profile: "server")
    let added = Set(updated.graph.steps.map(\.id)).subtracting(current.graph.steps.map(\.id))
    #expect(added.map(\.name) == ["keepalived", "keepalived", "keepalived"])
  }

  @Test(
    "a server fails the health check if k3s is down, or if a peer's API is ready and its own is not",
    arguments: [
      ("200", "500", "500", true), ("500", "500", "200", false), ("503", "200", "down", false),
      ("slow", "down", "200", false), ("down", "200", "200", false),
      // The check passes if quorum is lost or every server rejects the credentials.
      ("slow", "500", "down", true), ("401", "401", "401", true),
      // The retry succeeds, as it would after a leader election.
      ("slow 200", "200", "200", true),
      // An overloaded server releases the virtual IP only if a peer is ready.
      ("hung", "hung", "500", true), ("hung", "200", "500", false),
      ("no-certificate", "no-certificate", "no-certificate", true), ("down", "down", "down", false),
    ])
  func healthCheckResult(own: String, second: String, third: String, passes: Bool) throws {
    var answers: [HostName: String] = [:]
    for number in 1...3 {
      answers[HostName("master-\(number)")] = "source 192.0.2.\(number)\ninterface eth0\n"
    }
    let script = try #require(try writtenFiles("k3s-api", plan(answers))["master-1"])
    let host = try ShellHost()
    try host.program("sleep", ":")
    try host.stub("ip", "echo 2: eth0 inet 192.0.2.1/24 scope global eth0")
    // curl(1): 7 is a refused connection, 22 an HTTP error with --fail, 28 a timeout, and 58 a bad certificate.
    try host.program(
      "curl",
      """
      case "$*" in
      *//127.0.0.1:6443/*) states='\(own)' ;;
      *//192.0.2.2:6443/*) states=\(second) ;;
      *//192.0.2.3:6443/*) states=\(third) ;;
      *) exit 7 ;;
      esac
      state=${states%% *}
      [ "$(grep -c '127.0.0.1:6443/readyz' "$ROOT/calls")" -lt 2 ] || state=${states##* }
      [ "$state" != down ] || exit 7
      case "$state $*" in hung*) exit 28 ;; no-certificate*--cert*) exit 58 ;; esac
      case "$*" in *server/tls/client-admin.crt*client-admin.key*/readyz) ;; *) state=401 ;; esac
      case "$state $*" in slow*) exit 28 ;; [45]*--fail*) exit 22 ;; esac
      """)
    #expect((try host.run(.run(script: script)).status == 0) == passes)
    #expect(try host.calls.allSatisfy { $0 == "1" || $0.contains("--noproxy *") })
  }

  @Test(
    "fails the health check while a starting flannel would prefer the virtual IP",
    .needsRootOrUserNamespace,
    arguments: [
      // The lifetime of the server's address, the seconds since flannel and k3s started, and the state of the unit.
      ("forever", nil, 20, "activating", true), ("3600", nil, 20, "active", false),
      ("3600", 10, 20, "active", true), ("3600", 30, 20, "active", false),
      ("3600", nil, 400, "activating", false), ("3600", nil, 400, "active", true),
    ] as [(String, Int?, Int, String, Bool)])
  func waitsForFlannel(lifetime: String, flannel: Int?, k3s: Int, state: String, passes: Bool)
    throws
  {
    let script = try #require(try writtenFiles("k3s-api", plan([:]))["master-1"])
    let host = try ShellHost(directories: ["run/flannel"])
    try host.install(script, at: "/check")
    try host.stub("curl", "")
    try host.stub(
      "systemctl",
      """
      case "$4 $5" in
      'Id k3s.service') echo k3s.service ;;
      'ActiveState k3s.service') echo \(state) ;;
      'ExecMainStartTimestamp k3s.service') LC_ALL=C date -d '\(k3s) seconds ago' '+%a %F %T %Z' ;;
      'ActiveEnterTimestampMonotonic k3s.service') echo $((($(cut -d . -f 1 /proc/uptime) - \(k3s)) * 1000000)) ;;
      *) exit 1 ;;
      esac
      """)
    if let flannel {
      try host.setModificationTime(of: "run/flannel/subnet.env", to: "\(flannel) seconds ago")
    }
    let result = try host.applyIsolated(
      """
      ip link add eth0 type veth
      ip address add 192.0.2.1/24 dev eth0 valid_lft \(lifetime) preferred_lft \(lifetime)
      ./check && echo true || echo false
      ip address add \(Self.address)/32 dev eth0
      ./check && echo true || echo false
      """)
    #expect(result.output == "\(passes)\n\(passes)\n", "\(result.all)")
  }

  @Test("only a cluster with flannel gets the flannel check, which changes no other file")
  func addsFlannelCheck() throws {
    let without = try writtenFiles(
      "k3s-api", plan([:], setting: "server-config flannel-backend none"))
    let released = try #require(without["master-1"])
    #expect(released.hasPrefix("#!/bin/sh\nport=") && !released.contains("flannel"))
    let updated = try plan(runningServerOutputs { _, check in check = released }, profile: "server")
    let changes = updated.changes.filter { $0.address.kind == VirtualIP.kind }
    #expect(changes.map(\.fields.count) == [1, 1, 1])
    let current = try plan(runningServerOutputs(), profile: "server")
    let added = Set(updated.graph.steps.map(\.id)).subtracting(current.graph.steps.map(\.id))
    #expect(added.map(\.name) == ["keepalived", "keepalived", "keepalived"])
  }

  @Test("the health check supports a custom data directory and IPv6 peers")
  func checkInputs() throws {
    var cluster = try K3sCaseCluster(
      "server master-1 fresh\nserver master-2 fresh\nconfig data-dir /srv/k3s")
    cluster.endpoint = "2001:db8::100"
    cluster.usesVirtualIP = true
    let k3s = try K3sCluster(
      #require(cluster.inventory.cluster), inventory: cluster.inventory, managed: [])
    let diff = try #require(try change(on: k3s, network: "2001:db8::").fields.last?.diff)
    #expect(diff.contains("/srv/k3s/server/tls") && diff.contains("[2001:db8::2]:6443"), "\(diff)")
  }

  @Test("a server reports its own address and interface, whether or not it holds the virtual IP")
  func reportsAddressAndInterface() throws {
    let host = try ShellHost()
    for name in ["systemctl", "timeout"] { try host.program(name, "true") }
    for holds in [true, false] {
      try host.program(
        "ip",
        """
        case "$*" in
        *'show to \(Self.address)') ! \(holds) || echo '2: eth0 inet \(Self.address)/32' ;;
        *'-4 address show dev eth0'*) printf '2: eth0 inet %s/24\\n' \(Self.address) 192.0.2.1 ;;
        *route*) echo '\(Self.address) dev eth0 src 192.0.2.1 uid 0' ;;
        neighbour*) echo lladdr ;;
        esac
        """)
      let holder = try host.ask(VirtualIPState.fact(Self.address))
      #expect(holder.hasVirtualIP == holds && holder.isInUseElsewhere == !holds && holder.isActive)
      #expect(
        holder.sourceAddress == "192.0.2.1" && holder.interface == "eth0" && !holder.isBehindRouter)
    }
  }

  @Test(
    "a stale neighbor table entry does not mark the virtual IP as in use",
    arguments: ["exit 3", "exit 0"])
  func staleNeighbour(keepalivedStatus: String) throws {
    let host = try ShellHost()
    try host.program("systemctl", keepalivedStatus)
    try host.program("timeout", "exit 124")
    try host.write("\(Self.address) dev eth0 lladdr 02:00:00:00:00:01 STALE\n", to: "neighbours")
    try host.program(
      "ip",
      """
      case "$*" in
      *route*) echo '\(Self.address) dev eth0 src 192.0.2.1 uid 0' ;;
      'neighbour flush to \(Self.address)') : >"$ROOT/neighbours" ;;
      'neighbour show \(Self.address)') cat "$ROOT/neighbours" ;;
      esac
      """)
    #expect(try !host.ask(VirtualIPState.fact(Self.address)).isInUseElsewhere)
  }

  @Test("the plan shows the keepalived configuration as a diff")
  func diff() throws {
    let change = try #require(try plan([:]).changes.first { $0.address.kind == VirtualIP.kind })
    let field = try #require(change.fields.first)
    #expect(field.after == nil && field.diff?.contains("\n+  state BACKUP\n") == true)
  }

  @Test(
    "missing programs are installed with the host's package manager",
    arguments: [
      (["dnf", "curl"], "dnf install -y --setopt=install_weak_deps=False keepalived"),
      (
        ["zypper", "apt-get"],
        "600 zypper --non-interactive install --no-recommends keepalived curl"
      ),
      (["keepalived", "curl"], ""),
      (["zypper", "transactional-update"], nil),
      (["curl"], nil),
    ] as [([String], String?)])
  func installation(programs: [String], call: String?) throws {
    let host = try ShellHost.withSystemd()
    for name in programs {
      // zypper(8): 106 means that a repository was skipped.
      try host.root.program(
        """
        #!/bin/sh
        echo ${ZYPP_LOCK_TIMEOUT-} \(name) "$@" >>calls
        for program in keepalived curl; do /bin/ln -sf /bin/true "bin/$program"; done
        exit \(name == "zypper" ? 106 : 0)
        """, "bin/\(name)")
    }
    let isolated = "PATH=$PWD/bin\n"
    try host.stub("systemctl", "exit 3")
    let fact = VirtualIPState.fact(Self.address)
    let answer = try host.run(script: isolated + fact.request.command).output
    #expect(
      try fact.parse(FactAnswer(status: 0, output: answer)).cannotInstallPackages == (call == nil))
    let step = try #require(try plan([:]).graph.steps.first { $0.id.name == "keepalived" })
    guard case .run(let script) = step.instructions[0] else { throw Diagnostic("no script") }
    #expect(try host.apply(isolated + script).status == (call == nil ? 1 : 0))
    #expect(try host.calls.joined() == call ?? "")
  }

  @Test("a keepalived that dpkg has only unpacked does not count as installed")
  func unpackedKeepalived() throws {
    let host = try ShellHost.withSystemd()
    for name in ["keepalived", "curl"] { try host.root.program("#!/bin/sh", "bin/\(name)") }
    try host.root.program(
      "#!/bin/sh\ncase $* in *keepalived) echo unpacked ;; *) echo installed ;; esac",
      "bin/dpkg-query")
    let step = try #require(try plan([:]).graph.steps.first { $0.id.name == "keepalived" })
    guard case .run(let script) = step.instructions[0] else { throw Diagnostic("no script") }
    let result = try host.apply("PATH=$PWD/bin\n" + script)
    #expect(result.status == 1 && result.all.contains("cannot install keepalived:"))
  }

  /// Returns the planned keepalived.conf of each server.
  private func keepalivedConfigs(_ plan: Plan) throws -> [HostName: String] {
    try writtenFiles("keepalived.conf", plan)
  }

  private func writtenFiles(_ name: String, _ plan: Plan) throws -> [HostName: String] {
    var texts: [HostName: String] = [:]
    for step in plan.graph.steps {
      for case .write(let file) in step.instructions where file.path.hasSuffix("/\(name)") {
        texts[try #require(step.host)] = file.content.plain
      }
    }
    return texts
  }
}

import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

/// The scripts that run on a server: the health check, the fact and the installation.
extension VirtualIPTests {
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
}

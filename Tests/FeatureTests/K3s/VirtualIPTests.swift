import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixK3s

@Suite("an API address that the servers hold")
struct VirtualIPTests {
  private static let address = "192.0.2.100"
  private static let unheld = "source 192.0.2.1\ninterface eth0\n"
  private static let held = "holds\n\(unheld)"

  /// The plan where servers say this of the address, and the others that it is free.
  private func plan(_ answers: [HostName: String], profile: String = "fresh") throws -> Plan {
    var cluster = try K3sCaseCluster(
      (1...3).map { "server master-\($0) \(profile)" }.joined(separator: "\n"))
    cluster.endpoint = Self.address
    cluster.holdsEndpoint = true
    let observation = try cluster.observation { host, fact in
      guard "\(fact)".hasPrefix("shared-address") else { return nil }
      return "\(answers[host] ?? Self.unheld)whole\n"
    }
    return try FeatureTests.plan(cluster, observation)
  }

  @Test("is taken where nobody holds it, one server after the other in rank")
  func free() throws {
    let texts = try configurations(plan([:]))
    #expect(texts.count == 3)
    let priorities = texts.values.compactMap { $0.firstMatch(of: /priority (\d+)/)?.1 }
    #expect(Set(priorities).count == 3)
    #expect(texts.values.allSatisfy { $0.contains("state BACKUP\n  nopreempt") })
  }

  @Test(
    "is refused if it is in use, or if keepalived cannot manage it",
    arguments: [
      ("answered\n\(unheld)", "virtual IP \(address) is in use by another machine"),
      (held, "virtual IP \(address) is already assigned to master-2"),
      ("elsewhere\n\(unheld)", "virtual IP \(address) is not on the same network as master-2"),
      ("\(unheld)uninstallable\n", "cannot install keepalived and curl on master-2"),
      (
        "\(unheld)config vrrp_instance mine {\n",
        "master-2 has an unmanaged keepalived configuration"
      ),
    ])
  func refused(answer: String, summary: String) throws {
    let refusals = try plan(["master-2": answer]).refusals
    #expect(refusals.map(\.summary).contains(summary), "\(refusals)")
  }

  @Test("a firewall between two holders is named")
  func twice() throws {
    let answers = try configurations(plan([:])).mapValues { text in
      let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
      return "\(Self.held)active\n" + lines.map { "config \($0)\n" }.joined()
    }
    let check =
      "check #!/bin/sh\ncheck exec curl --silent --insecure --max-time 1 --output /dev/null https://127.0.0.1:6443/version\n"
    let plan = try plan(answers.mapValues { $0 + check })
    #expect(
      plan.warnings.contains { $0.reason?.contains("dropping VRRP") == true }, "\(plan.warnings)")
  }

  @Test("a released health check is replaced only behind a proxy", arguments: ["", "proxy\n"])
  func releasedCheck(proxy: String) throws {
    let check = """
      check #!/bin/sh
      check exec curl --silent --insecure --max-time 1 --output /dev/null https://127.0.0.1:6443/version

      """
    let answers = try configurations(plan([:])).mapValues { text in
      let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
      return "\(Self.held)active\n" + lines.map { "config \($0)\n" }.joined() + check + proxy
    }
    let written = try plan(answers).graph.steps.flatMap(\.instructions).compactMap(\.content?.plain)
    #expect(written.contains { $0.contains("curl --noproxy '*'") } == !proxy.isEmpty)
    #expect(written.contains { $0.contains("vrrp_instance") } == !proxy.isEmpty)
  }

  @Test(
    "a proxy counts only if keepalived's environment does not exempt the loopback address",
    arguments: [("localhost", true), ("localhost,127.0.0.1", false), ("*", false)])
  func exemptedCheck(noProxy: String, hasProxy: Bool) throws {
    let host = try ShellHost()
    for name in ["ip", "timeout"] { try host.program(name, "true") }
    // The process stands for keepalived.
    try host.program(
      "systemctl",
      """
      [ "$1" = show ] || exit 0
      env -i https_proxy=http://proxy.example:3128 NO_PROXY='\(noProxy)' sleep 20 >/dev/null 2>&1 &
      until grep -qx sleep /proc/$!/comm; do :; done
      echo MainPID=$!
      """)
    #expect(try host.ask(VirtualIPState.fact(Self.address)).hasProxy == hasProxy)
  }

  @Test("a server reports its own address and interface, whether or not it holds the virtual IP")
  func fact() throws {
    let host = try ShellHost()
    for name in ["systemctl", "timeout"] { try host.program(name, "true") }
    for holds in [true, false] {
      try host.program(
        "ip",
        """
        case "$*" in
        *'show to \(Self.address)') ! \(holds) || echo '2: eth0 inet \(Self.address)/32' ;;
        *'show dev eth0'*) printf '2: eth0 inet %s/24\\n' \(Self.address) 192.0.2.1 ;;
        *route*) echo '\(Self.address) dev eth0 src 192.0.2.1 uid 0' ;;
        neighbour*) echo lladdr ;;
        esac
        """)
      let holder = try host.ask(VirtualIPState.fact(Self.address))
      #expect(holder.holds == holds && holder.isAnswered == !holds && holder.isActive)
      #expect(holder.source == "192.0.2.1" && holder.interface == "eth0" && !holder.isBehindRouter)
    }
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
    let host = try RelocatedHost()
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
    try host.root.program("#!/bin/sh\nexit 3\n", "bin/systemctl")
    let fact = VirtualIPState.fact(Self.address)
    let answer = try host.run("set +eu\n\(isolated)\(fact.request.command)").output
    #expect(try fact.parse(FactAnswer(status: 0, output: answer)).isUninstallable == (call == nil))
    let step = try #require(try plan([:]).graph.steps.first { $0.id.name == "keepalived" })
    guard case .run(let script) = step.instructions[0] else { throw Diagnostic("no script") }
    #expect(try host.run(isolated + script).status == (call == nil ? 1 : 0))
    #expect(host.calls.joined() == call ?? "")
  }

  /// What the plan writes for keepalived, by server.
  private func configurations(_ plan: Plan) throws -> [HostName: String] {
    var texts: [HostName: String] = [:]
    for step in plan.graph.steps {
      for case .write(let file) in step.instructions where file.path.hasSuffix("/keepalived.conf") {
        texts[try #require(step.host)] = file.content.plain
      }
    }
    return texts
  }
}

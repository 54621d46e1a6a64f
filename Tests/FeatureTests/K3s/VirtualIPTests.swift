import HelixModel
import HelixPlan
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
    "is refused while somebody else has it",
    arguments: [
      ("answered\n\(unheld)", "virtual IP \(address) is in use by another machine"),
      (held, "virtual IP \(address) is already assigned to master-2"),
      ("elsewhere\n\(unheld)", "virtual IP \(address) is not on the same network as master-2"),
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

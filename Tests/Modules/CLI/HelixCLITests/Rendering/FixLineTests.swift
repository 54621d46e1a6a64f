import HelixModel
import HelixPlan
import Testing

@testable import HelixCLI

@Suite("fix lines in a plan")
struct FixLineTests {
  @Test("keeps each host's suggested command on its own unwrapped line")
  func commandsStayWhole() throws {
    let hosts: [HostName] = ["worker-1", "worker-2", "worker-3"]
    let remedies = hosts.map { host in
      "free or add disk space; to list the largest directories: "
        + FixCommand.asRoot("du -xh -d 3 / | sort -h | tail", on: host)
    }
    let changes = zip(hosts, remedies).map { host, remedy in
      Change(
        address: ResourceAddress(host: host, kind: "k3s-preflight"), action: .none, reason: "",
        status: .refused(Diagnostic("the disk is full", remedy: remedy)))
    }
    let text = PlanText().render(Plan(changes: changes, graph: try StepGraph([])), hostCount: 3)
    for remedy in remedies { #expect(text.contains("fix: \(remedy)\n"), "\(text)") }
  }

  @Test(
    "prints the suggested fix for a refused change only once",
    arguments: [PlanText.Detail.summary, .changes, .steps])
  func refusalOnce(detail: PlanText.Detail) {
    let why = Diagnostic("cannot connect", remedy: "check the cable")
    let changes = ["a", "b"].map {
      Change(
        address: ResourceAddress(host: HostName($0), kind: "type-\($0)\($0)"), action: .none,
        reason: "",
        status: .refused(why))
    }
    let plan = Plan(changes: changes, graph: .empty)
    var text = PlanText(detail: detail)
    #expect(text.body(plan).ranges(of: /check the cable/).count == 1)
    #expect(text.body(plan).contains("cannot connect (see above)"))
    text.errorsAbove = [why]
    #expect(text.body(plan).ranges(of: /see the error above/).count == 2)
  }

  @Test(
    "wraps prose to the terminal width but never wraps a command",
    arguments: [
      ["fix: check that the host is up", "  and that firewalls allow SSH"],
      ["fix: remove transport: ssh, or", "  log in with a key"],
      ["fix: first run", "  helix-infra secrets updatekeys secrets/a.sops.yaml"],
      ["fix: echo 'a: long  file name.yaml' >> .gitignore"],
      ["fix: test it:", "  nc 'a, or b' 192.0.2.1 22 --and-a-long-option"],
      [
        "      fix: check the log of", "        the server:",
        "        helix-infra logs a --since 10m",
      ],
      ["        fix: this line is the content of a file"],
    ])
  func wrapping(lines: [String]) {
    let line = ([lines[0]] + lines.dropFirst().map(\.trimmingWhitespace)).joined(separator: " ")
    #expect(FixLayout.wrappingFixes(in: line, width: 30) == lines.joined(separator: "\n"))
  }
}

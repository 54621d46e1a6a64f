import HelixModel
import HelixPlan
import Testing

@testable import HelixCLI

@Suite("fix lines in a plan")
struct FixLineTests {
  @Test("a command is neither wrapped nor merged with that of another host")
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
}

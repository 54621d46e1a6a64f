import HelixModel
import HelixPlan
import Testing

@testable import HelixCLI

@Suite("fix lines in a plan")
struct FixLineTests {
  @Test(
    "advice keeps the inventory after a short option with its value",
    arguments: ["-n50", "-n=50", "-fn50"])
  func joinedValue(option: String) {
    #expect(
      RunCommands(["logs", "a", option, "-i", "b"]).line(of: .status)
        == "helix-infra status --inventory b")
  }

  @Test("keeps each host's suggested command on its own unwrapped line")
  func commandsStayWhole() throws {
    let hosts: [HostName] = ["worker-1", "worker-2", "worker-3"]
    let remedies = hosts.map { host -> Remedy in
      "free or add disk space; to list the largest directories: "
        + FixCommand.asRoot("du -xh -d 3 / | sort -h | tail", on: host)
    }
    let changes = zip(hosts, remedies).map { host, remedy in
      Change(
        address: ResourceAddress(host: host, kind: "k3s-preflight"), action: .none, reason: "",
        status: .refused(Diagnostic("the disk is full", remedy: remedy)))
    }
    let text = PlanText().render(Plan(changes: changes, graph: try StepGraph([])), hostCount: 3)
    for remedy in remedies { #expect(text.contains("fix: \(remedy.text)\n"), "\(text)") }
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
      (
        "check that the host is up and that firewalls allow SSH",
        ["fix: check that the host is up", "  and that firewalls allow", "  SSH"]
      ),
      ("run \(.status)", ["fix: run helix-infra status"]),
      (
        "first run \(.updateKeys(of: ["secrets/a.sops.yaml"]))",
        ["fix: first run", "  helix-infra secrets updatekeys secrets/a.sops.yaml"]
      ),
      (
        "\(.shell("echo 'a: long  file name.yaml' >> .gitignore"))",
        ["fix: echo 'a: long  file name.yaml' >> .gitignore"]
      ),
      (
        "run \(.apply); to check: \(.all([.status, .etcdList]))",
        [
          "fix: run", "  helix-infra apply", "  to check:",
          "  helix-infra status && helix-infra etcd list",
        ]
      ),
    ] as [(Remedy, [String])])
  func wrapping(remedy: Remedy, lines: [String]) {
    #expect(Style(isColoured: false, width: 30).fixLines(remedy) == lines)
  }

  @Test("adds the inventory to a fix in a plan, but not to a file that looks like one")
  func fileContent() {
    let line = "fix: helix-infra status"
    let file = Change(
      address: ResourceAddress(host: "a", kind: "file"), action: .create,
      fields: [FieldChange("content", after: "\(line)\nend\n")], reason: "")
    let refused = Change(
      address: ResourceAddress(host: "a", kind: "other"), action: .none, reason: "",
      status: .refused(Diagnostic("refused", remedy: "\(.status)")))
    let text = PlanText(style: .plain(RunCommands(["plan", "-i", "b"])))
      .body(Plan(changes: [file, refused], graph: .empty))
    #expect(text.contains("\(line) --inventory b\n") && text.contains("\(line)\n"), "\(text)")
  }
}

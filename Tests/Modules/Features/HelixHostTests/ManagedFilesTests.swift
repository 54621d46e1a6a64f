@testable import HelixApp
import HelixHost
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("files whose task is removed")
struct ManagedFilesTests {
  private static let copyTask: String = "{ copy: { dest: /etc/app/conf, src: conf } }"
  private static let unmanagedFileWarning: String = "no longer managed on a, b: /etc/app/conf"
  private static let siteRequest: PlanRequest = request("site.yaml")

  private static func request(_ playbook: String) -> PlanRequest {
    PlanRequest(inventory: "inventory", playbooks: [playbook])
  }

  private func project(_ task: String, _ request: PlanRequest) throws -> Project {
    let kept = "{ copy: { dest: /etc/motd, content: hello }, tags: [motd] }"
    let texts = [
      "inventory/hosts.ini": "a ansible_host=192.0.2.1\nb ansible_host=192.0.2.2\n",
      "site.yaml": "- import_playbook: app.yaml\n", "files/conf": "text\n",
      "app.yaml": "- { hosts: all, become: true, tasks: [\(kept), \(task)] }\n",
      "other.yaml": "- { hosts: all, become: true, tasks: [\(kept)] }\n",
    ]
    return try Project.load(request, catalogue: .core, reader: TextReader(texts: texts))
  }

  /// Returns the records after a run in which every resource has the given status.
  private func recordsAfterApplying(
    _ task: String, _ request: PlanRequest = Self.siteRequest, status: ChangeStatus = .planned,
    to records: SecretFiles.Records = ["a": [:], "b": [:]]
  ) throws -> SecretFiles.Records {
    let project = try project(task, request)
    let fact = Fact.file("/etc/app/conf").request.id
    let changes: [Change] = project.desired.resources.map { resource in
      var change = Change(address: resource.address, action: .none, reason: "", status: status)
      change.usedFacts = [UsedFact(host: "a", fact: fact, summary: "")]
      return change
    }
    var records = records
    let plan = Plan(changes: changes, graph: try StepGraph([]))
    project.managedFiles?.record(after: plan, done: [], in: &records)
    return records
  }

  private func warnings(
    _ task: String, _ request: PlanRequest = Self.siteRequest, after records: SecretFiles.Records
  ) throws -> [String] {
    try project(task, request).managedFiles?.warnings(records).map(\.summary) ?? []
  }

  @Test(
    "plans warn about the file of a removed task until the next apply",
    arguments: ["site.yaml", "app.yaml"],
    ["/etc/app/conf", "/etc/app"])
  func warnsAboutRemovedTask(appliedBy playbook: String, dest: String) throws {
    let task = "{ copy: { dest: \(dest), src: conf } }"
    let records = try recordsAfterApplying(task, Self.request(playbook))
    #expect(try warnings(task, after: records).isEmpty)
    #expect(try warnings("", after: records) == [Self.unmanagedFileWarning])
    #expect(try warnings("", after: recordsAfterApplying("", to: records)).isEmpty)
  }

  @Test("does not warn about a file that has moved to k3s.files")
  func movedToK3sFiles() throws {
    let cluster = try K3sCaseCluster("server a server\nagent b agent\nfile /etc/app/conf server x")
    var files = try #require(try project("", Self.siteRequest).managedFiles)
    files.declareFiles(of: try #require(cluster.inventory.cluster).k3s)
    let summaries = files.warnings(try recordsAfterApplying(Self.copyTask)).map(\.summary)
    #expect(summaries == ["no longer managed on b: /etc/app/conf"])
  }

  @Test(
    "rejects a task that writes a path of k3s.files on the same host",
    arguments: ["/etc/app/conf", "/etc/app"])
  func conflictWithK3sFiles(dest: String) throws {
    func load(taskOn host: String) throws {
      let texts: [String: String] = [
        "inventory/hosts.ini": "a ansible_host=192.0.2.1\nb ansible_host=192.0.2.2\n",
        "inventory/cluster.yaml": """
        cluster: home
        k3s: { version: v1.31.12+k3s1, servers: a, agents: b, token: { secret: t },
          files: [{ path: /etc/app/conf, role: server, content: x }] }
        """,
        "site.yaml": "- { hosts: \(host), tasks: [{ copy: { dest: \(dest), src: conf } }] }",
        "files/conf": "x",
      ]
      _ = try Project.load(Self.siteRequest, catalogue: .core, reader: TextReader(texts: texts))
    }
    try load(taskOn: "b")
    let error = #expect(throws: Diagnostics.self) { try load(taskOn: "a") }
    #expect(error?.all.first?.summary == "both a task and k3s.files write /etc/app/conf on a")
  }

  @Test("partial runs and other playbooks neither show nor clear the warning about a removed task")
  func otherRuns() throws {
    var requests = Array(repeating: Self.siteRequest, count: 5) + [Self.request("other.yaml")]
    requests[0].tags = ["motd"]
    requests[1].skipTags = ["app"]
    requests[2].limit = "a"
    requests[3].targets = ["a/file:/etc/motd"]
    requests[4].extraVariables = ["app=other"]
    let records = try recordsAfterApplying(Self.copyTask)
    for request in requests {
      #expect(try warnings("", request, after: records).isEmpty)
      #expect(
        try warnings("", after: recordsAfterApplying("", request, to: records)) == [
          Self.unmanagedFileWarning
        ])
    }
  }

  @Test(
    "does not warn about a removed copy task if another task deletes or may write its file",
    arguments: [
      "{ file: { path: /etc/app/conf, state: absent } }",
      "{ file: { path: /etc/app, state: absent } }",
      "{ template: { dest: /etc/app, src: files/conf } }", "{ command: generate-conf }",
    ])
  func ignoresReplacedTask(task: String) throws {
    #expect(try warnings(task, after: recordsAfterApplying(Self.copyTask)).isEmpty)
  }

  @Test("does not warn about a removed copy task if its file was never recorded as managed")
  func neverRecorded() throws {
    let deferred = try recordsAfterApplying(
      Self.copyTask, status: .deferred(Diagnostic("deferred")))
    #expect(try warnings("", after: deferred).isEmpty)
    #expect(try warnings("", after: ["a": ["a/file:/etc/app/conf\tcontent": "00"]]).isEmpty)
  }
}

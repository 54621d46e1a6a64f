import Foundation
import TestSupport
import Testing

/// The sample workloads from `Tests/Lab/fixture`: a database, a web app, a webhook and an operator.
///
/// They run on a new cluster with CoreDNS enabled.
struct Applications {
  private static let program = repository.appending(path: "Tests/Lab/fixture").path
  /// Drain settings that skip the database pod, because its PodDisruptionBudget forbids eviction.
  static let drainSettings = "{ timeout: 300s, pod-selector: app!=db }"

  private let workingCopy: WorkingCopy

  /// Creates the cluster from bare machines, and waits until the applications are running.
  ///
  /// With `node`, they all start on that node, which then has the database's volume.
  init(formingClusterOf workingCopy: WorkingCopy, on node: String? = nil) throws {
    self.workingCopy = workingCopy
    try workingCopy.enableCoreDNS()
    try workingCopy.formCluster()
    let others = node.map { "--selector kubernetes.io/hostname!=\($0)" }
    if let others { try workingCopy.kubectl("cordon \(others)") }
    let installed = try workingCopy.runInLab(Self.program, ["install"])
    try #require(installed.status == 0, "\(installed.all)")
    if let others { try workingCopy.kubectl("uncordon \(others)") }
  }

  /// Runs `scenario` while a client inserts database rows through the web app, at the address of `server`.
  ///
  /// Afterwards, the cluster must work and the plan must be empty.
  func expectWorkloadsSurvive(
    through server: String = "master-1", playbooks: [String] = [], _ scenario: () throws -> Void
  ) throws {
    let writer = try workingCopy.start(Self.program, ["--node", server, "write"])
    let result = Result<Void, any Error> { try scenario() }
    writer.signal(SIGTERM)
    let written = writer.finish()
    try result.get()
    #expect(written.status == 0, "\(written.all)")
    try expectWorking(on: server, planning: playbooks)
  }

  /// Expects that the cluster of `server` works and has every row, and that the plan with `arguments` is empty.
  func expectWorking(on server: String = "master-1", planning arguments: [String] = []) throws {
    let check: [String] = ["--node", server, "check", helixInfra]
    let checked = try workingCopy.runInLab(Self.program, check + arguments)
    #expect(checked.status == 0, "\(checked.all)")
  }
}

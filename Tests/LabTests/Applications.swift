import Foundation
import TestSupport
import Testing

/// The database, web app, webhook and operator of `Tests/Lab/fixture`, on a new cluster with CoreDNS.
struct Applications {
  private static let program = repository.appending(path: "Tests/Lab/fixture").path
  /// A drain that skips the database, whose budget allows no eviction.
  static let drain = "{ timeout: 300s, pod-selector: app!=db }"

  private let workingCopy: WorkingCopy

  /// Forms the inventory's cluster from bare machines, and waits until the applications run on it.
  init(formingClusterOf workingCopy: WorkingCopy) throws {
    self.workingCopy = workingCopy
    try workingCopy.enableCoreDNS()
    try workingCopy.formCluster()
    let installed = try workingCopy.runInLab(Self.program, ["install"])
    try #require(installed.status == 0, "\(installed.all)")
  }

  /// Adds rows through the web app during a scenario, then expects a working cluster and an empty plan.
  func expectToSurvive(playbooks: [String] = [], _ scenario: () throws -> Void) throws {
    let writer = try workingCopy.start(Self.program, ["write"])
    let result = Result<Void, any Error> { try scenario() }
    writer.signal(SIGTERM)
    let written = writer.finish()
    try result.get()
    #expect(written.status == 0, "\(written.all)")
    let checked = try workingCopy.runInLab(Self.program, ["check", helixInfra] + playbooks)
    #expect(checked.status == 0, "\(checked.all)")
  }
}

import HelixCluster
import HelixK3s
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the recorded checksum of the k3s binary")
struct BinaryRecordTests {
  private static let record = "/var/lib/helix-infra/k3s-binary"
  private let scenario: RestartScenario
  private var host: ShellHost { scenario.host }

  init() throws { scenario = try RestartScenario() }

  /// Writes a missing record as `apply` does, and returns whether it was missing.
  @discardableResult
  private func writeRecord() throws -> Bool {
    let request = InstalledBinary.fact.request
    let answer = try host.answer(to: request)
    let scripts = ServiceFiles.pendingRecordScripts(
      in: Observation(hosts: ["worker-1": .answered([request.id: answer])]))
    for script in scripts.values { try host.output(of: script) }
    return !scripts.isEmpty
  }

  /// Returns the checksum that a plan reads, which is `hashed` if it has read the file.
  private func checksum() throws -> String? {
    try host.ask(InstalledBinary.fact, after: "sha256sum() { echo hashed; }")?.sha256
  }

  @Test("a plan reads the same checksum without hashing once apply has recorded it")
  func reusesRecord() throws {
    let unrecorded = try host.ask(InstalledBinary.fact)
    #expect(try checksum() == "hashed")
    #expect(try writeRecord() && !writeRecord())
    #expect(try checksum() == unrecorded?.sha256)
  }

  @Test(
    "a plan hashes the binary after any change to it, or if the record is incomplete",
    arguments: [
      "echo >>k3s", "cp -p k3s copy; mv copy k3s", "touch -d 2001-01-01 k3s",
      // Only the ctime changes.
      #"old=$(stat -c %z k3s); while [ "$(stat -c %z k3s)" = "$old" ]; do touch -r k3s k3s; done"#,
      "truncate -s 80 /var/lib/helix-infra/k3s-binary",
    ])
  func distrustsRecord(change: String) throws {
    try writeRecord()
    try host.output(of: "cd /usr/local/bin\n\(change)")
    #expect(try checksum() == "hashed")
    #expect(try writeRecord())
  }

  @Test("k3s is not restarted with a damaged binary until the file is replaced")
  func refusesDamagedBinary() throws {
    try writeRecord()
    try scenario.setAPIState(RestartScenario.healthyConditions + RestartScenario.readyPod)
    // Every write changes the ctime, so the test alters the recorded checksum instead of the file.
    try host.output(of: "sed -i 's/^./x/' \(Self.record)")
    for _ in 1...2 {
      #expect(try scenario.applyConfigChange().status == 89)
      #expect(try checksum() == "hashed" && !writeRecord())
    }
    #expect(try scenario.activeConfig == "old\n" && host.read("restarts") == "0 1000\n")
    try host.output(of: "cd /usr/local/bin; cp k3s copy; mv copy k3s")
    #expect(try scenario.applyConfigChange().status == 0)
    #expect(try checksum() != "hashed")
  }

  @Test(
    "a reboot or a restore fails on a damaged binary before it stops k3s",
    arguments: [
      ("reboot master-1", "master-1/reboot#reboot"), ("restore daily", "cluster/restore#check"),
    ])
  func verifiesBeforeStopping(command: String, step: String) throws {
    var cluster = try K3sScenario("server master-1 server", command)
    cluster.answers["master-1/k3s-snapshots"] =
      "snapshot matches 1 1 /snapshots/daily\nasked\n"
    let first = Array(try cluster.plan().requireStep(step).instructions.prefix(1))
    try writeRecord()
    #expect(try host.apply(first).status == 0)
    try host.output(of: "sed -i 's/^./x/' \(Self.record)")
    let result = try host.apply(first)
    #expect(result.status == 1 && result.errors.contains("k3s is damaged"), "\(result.all)")
  }
}

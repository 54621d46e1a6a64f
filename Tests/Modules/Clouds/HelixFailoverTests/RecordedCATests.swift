import Foundation
@testable import HelixClusterRecord
@testable import HelixFailover
import HelixModel
import Testing

@Suite("the CA hash in the cluster record")
struct RecordedCATests {
  @Test("changes only if the servers of the active primary site agree")
  func updates() throws {
    var record = ClusterRecord(cluster: "c")
    let reports: [Set<String>] = [["old"], ["rebuilt"], [], ["a", "b"]]
    for hashes in reports { record.updateCAHash(reported: hashes) }
    record.place = "eks"
    record.updateCAHash(reported: ["reinstalled"])
    let stored = try JSONDecoder().decode(ClusterRecord.self, from: JSONEncoder().encode(record))
    #expect(stored.caHash == "rebuilt")
  }

  @Test("causes a warning while it is missing or outdated, if a drill can store it")
  func warns() {
    var record = ClusterRecord(cluster: "c")
    let warning = record.missingCAHashWarning(reported: ["ca"], target: "warm")
    #expect(warning?.remedy == "store it with a drill: helix-infra failover drill warm")
    #expect(record.missingCAHashWarning(reported: [], target: "warm") == nil)
    record.updateCAHash(reported: ["ca"])
    #expect(record.missingCAHashWarning(reported: ["ca"], target: "warm") == nil)
    #expect(record.missingCAHashWarning(reported: ["rebuilt"], target: "warm") != nil)
  }
}

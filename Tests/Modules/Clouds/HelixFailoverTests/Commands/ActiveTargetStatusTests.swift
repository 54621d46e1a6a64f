import Foundation
@testable import HelixFailover
import TestSupport
import Testing

@Suite("failover status while a target is active", .needsMoto, .long)
struct ActiveTargetStatusTests {
  @Test("suggests saving a snapshot at the target, not at the stopped primary site")
  func saveCommand() throws {
    let project = try FailoverProject()
    try project.write { $0.place = "dublin" }
    let result = try project.helix("failover", "status", "dublin")
    #expect(
      result.errors.contains(#/helix-infra etcd save -i \S*inventory/hosts-dublin\.yaml/#),
      "\(result.all)")
  }
}

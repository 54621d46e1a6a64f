import HelixModel
import Testing

@testable import HelixFailover

@Suite("a move without a snapshot")
struct MissingSnapshotTests {
  @Test("reports the token only if it decrypts none of the existing snapshots")
  func cause() {
    let missing = MissingSnapshot(
      site: .home, bucket: "b", token: SecretName("t"), saveCommand: .shell("save"))
    #expect(
      missing.error(newest: nil, usable: nil).summary == "site home has no snapshot in bucket b")
    #expect(missing.error(newest: "s-2", usable: nil).summary.hasSuffix("can decrypt"))
    #expect(
      missing.error(newest: "s-2", usable: "s-1").remedy?.text.hasSuffix("--snapshot s-1") == true)
  }
}

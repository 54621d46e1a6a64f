import HelixModel
import HelixRollout
import HelixSpec
import Testing

@Suite("the built-in tables of k3s versions")
struct KnownVersionsTests {
  @Test("the flag table covers exactly the known versions")
  func flagTable() throws {
    for minor in 28...K3sFlags.lastMinor {
      let newest = try #require(KnownReleases.newest(ofMinor: minor))
      let next = try #require(K3sVersion("v1.\(minor).\(newest.patch + 1)+k3s1"))
      #expect(!K3sFlags.isNewerThanTable(newest) && K3sFlags.isNewerThanTable(next), "\(newest)")
    }
    #expect(KnownReleases.newest(ofMinor: K3sFlags.lastMinor + 1) == nil)
  }
}

import HelixModel
import Testing

@testable import HelixApp

@Suite("servers of another cluster")
struct ClusterOwnershipTests {
  private func severity(_ history: [String], hasOtherToken: Bool, next file: String? = nil)
    -> Diagnostic.Severity?
  {
    ClusterOwnership(
      name: "prod", server: "a", hasOtherToken: hasOtherToken, recordedNames: history,
      otherNames: ["stag"], alternativeFile: file
    ).problem?.severity
  }

  @Test("refuses a copied directory that still lists the original's servers")
  func copiedDirectory() {
    #expect(severity(["stag"], hasOtherToken: false) == .error)
  }

  @Test("allows a rename and a token rotation")
  func ownCluster() {
    #expect(severity(["old"], hasOtherToken: false, next: "b") == nil)
    #expect(severity(["prod", "stag"], hasOtherToken: true, next: "b") == nil)
    #expect(severity([], hasOtherToken: true) == .warning)
  }
}

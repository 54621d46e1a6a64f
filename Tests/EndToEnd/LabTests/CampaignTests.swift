import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("fault campaign", .long, .injectsFault)
  struct CampaignTests {
    @Test(
      "a cluster recovers from an injected fault without losing writes or stopping a server unsafely"
    )
    func convergesAfterFault() throws {
      // Reserve a lab only to limit the load on the machine. The campaign creates a separate lab.
      let idle = try Lab.acquire()
      try idle.install([])
      let directory = FileManager.default.temporaryDirectory
        .appending(path: "helix-campaign-\(UUID().uuidString)")
      let result = try withExtendedLifetime(idle) {
        try run(
          repository.appending(path: "Tests/Lab/campaign/run").path, [helixInfra, directory.path])
      }
      try #require(
        result.status == 0 && result.output.hasSuffix("1 of 1 rounds passed\n"), "\(result.all)")
      try FileManager.default.removeItem(at: directory)
    }
  }
}

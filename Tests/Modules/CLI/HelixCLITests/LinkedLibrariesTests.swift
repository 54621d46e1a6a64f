import TestSupport
import Testing

@Suite("linked libraries")
struct LinkedLibrariesTests {
  /// A dependency or a generated resource accessor can also import Foundation.
  @Test("the program does not link ICU, whose data takes 34 MB")
  func noICU() throws {
    let libraries = try run("ldd", [helixInfra]).output
    #expect(libraries.contains("libFoundationEssentials"))
    #expect(!libraries.contains("FoundationICU"))
  }
}

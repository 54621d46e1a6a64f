import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixCluster
@testable import HelixManifests
@testable import ResourceTestSupport

@Suite("shell libraries with constant inputs")
struct LibraryInputsTests {
  @Test("each has its recorded inputs, which steps.txt omits")
  func recordedInputs() throws {
    let libraries: [ScriptLibrary] = [
      .etcdStatus, .hostSettings, .k3sUnits, .rolloutState,
      .serverSideApply,
    ]
    let lines = libraries.flatMap { ScriptFiles.abridge(renderScript(Script($0))) }.filter {
      !$0.isEmpty
    }
    // Most inputs are lists of words, which a diff shows better on separate lines.
    let text = lines.map {
      $0.count > 200 ? $0.split(separator: " ").joined(separator: "\n    ") : $0
    }
    try expectRecorded(
      text.map { $0 + "\n" }.joined(),
      at: fixtureDirectory(of: "HelixManifestsTests").appending(path: "library-inputs.txt"))
  }
}

package import Foundation
package import Testing

/// Whether tests rewrite their golden files (`HELIX_RECORD=1`).
package let isRecording = ProcessInfo.processInfo.environment["HELIX_RECORD"] == "1"

/// Compares text with a golden file, byte for byte.
///
/// With `HELIX_RECORD=1`, the file is rewritten and the test fails.
package func expectRecorded(
  _ text: String, at file: URL, sourceLocation: SourceLocation = #_sourceLocation
) throws {
  if isRecording {
    try Data(text.utf8).write(to: file)
    Issue.record("recorded \(file.path)", sourceLocation: sourceLocation)
  } else if (try? Data(contentsOf: file)) != Data(text.utf8) {
    let compared = try run("/usr/bin/diff", ["-ua", file.path, "-"], input: text)
    Issue.record("differs from its recording:\n\(compared.all)", sourceLocation: sourceLocation)
  }
}

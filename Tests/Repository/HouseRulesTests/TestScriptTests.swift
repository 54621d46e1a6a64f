import Foundation
import TestSupport
import Testing

@Suite("scripts/test")
struct TestScriptTests {
  @Test("--package exits with the status of its first failed part", arguments: [(7, 7), (0, 9)])
  func packageStatus(autoscaler: Int32, expected: Int32) throws {
    let scratch = try ScratchFolder()
    let text = try String(contentsOf: repository.appending(path: "scripts/test"), encoding: .utf8)
    try scratch.write("", to: "scripts/common")
    try scratch.write("", to: "Tests/Support/Runner/parts.sh")
    try scratch.write("", to: "Tests/Support/Runner/schedule.sh")
    try scratch.write("exit \(autoscaler)", to: "Autoscaler/test", mode: 0o700)
    try scratch.write("exit 9", to: "Tests/EndToEnd/package", mode: 0o700)
    let result = try run("bash", [scratch.write(text, to: "scripts/test"), "--package"])
    #expect(result.status == expected, "\(result.all)")
  }

  @Test("without apt, the scripts list the required packages and continue")
  func withoutApt() throws {
    let script = ". scripts/common && PATH=/nonexistent && need_packages libssh2-1-dev git"
    let result = try run("bash", ["-c", script], in: repository)
    #expect(result.status == 0 && result.errors.contains("libssh2-1-dev git"), "\(result.all)")
  }

  @Test("a failed installation of the reference programs is not recorded as complete")
  func failedInstallation() throws {
    let scratch = try ScratchFolder()
    // Python cannot create its environment while `bin` is a file.
    try scratch.write("", to: "oracles/bin")
    let script =
      ". scripts/common && . Tests/Support/Runner/parts.sh && oracles=$0 && install_oracles"
    let result = try run(
      "bash", ["-c", script, scratch.file("oracles")], in: repository,
      environment: ["PATH": "/usr/bin:/bin"])
    #expect(result.status != 0, "\(result.all)")
    #expect(!FileManager.default.fileExists(atPath: scratch.file("oracles/complete")))
  }
}

import Foundation
import TestSupport
import Testing

/// A project from `init` in a Git repository, with its own home directory, in which a test runs shell commands.
struct ShellProject {
  let scratch: ScratchFolder

  init() throws {
    scratch = try ScratchFolder()
    try scratch.folder("project")
    let result = try shell("git init -q && helix-infra init home --server 192.0.2.11")
    try #require(result.status == 0, "\(result.all)")
  }

  func shell(_ script: String) throws -> ProcessResult {
    let programs = URL(filePath: helixInfra).deletingLastPathComponent().path
    let path = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin"
    return try run(
      "/bin/sh", ["-ec", script], in: URL(filePath: scratch.file("project")),
      environment: ["PATH": "\(programs):\(path)", "HOME": scratch.path, "LC_ALL": "C.UTF-8"])
  }

  /// Expects the exit status, a text in the output, and that the output lacks the word `canary`.
  func expect(
    _ script: String, _ status: Int32, _ text: String, at source: SourceLocation = #_sourceLocation
  ) throws {
    let result = try shell(script)
    #expect(
      result.status == status && (text.isEmpty || result.all.contains(text)), "\(result.all)",
      sourceLocation: source)
    #expect(!result.all.lowercased().contains("canary"), "\(result.all)", sourceLocation: source)
  }
}

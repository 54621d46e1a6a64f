import Foundation
import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixRun

@Suite("copying a file to another host")
struct ReplicationTests {
  private let scratch: ScratchFolder
  private let replicaPath = "second/it's a snapshot"

  init() throws {
    scratch = try ScratchFolder()
    try scratch.write("confidential", to: "it's a snapshot")
  }

  /// Copies the file from `web-1` to `web-2`, and expects the step to succeed.
  private func replicate(with run: TestRun) async throws {
    let replica = FileReplica(
      "copy the snapshot to web-2", script: "ls \(shellQuoted(scratch.path))/*snapshot",
      destination: "web-2", directory: scratch.file("second"), timeout: 60)
    let summary = try await run.apply([step("a", instructions: [.replicate(replica)])])
    #expect(summary.verdict == .done)
  }

  private func warnings(of run: TestRun) -> [String] {
    run.log.notes.filter { $0.hasPrefix("warning: ") }
  }

  @Test("a replicated file keeps its content and modification time, and only its owner can read it")
  func copiesInChunks() async throws {
    let original = URL(filePath: scratch.file("it's a snapshot"))
    let content = Data(repeating: 0xff, count: InstructionRunner.chunkSize) + Data([0, 10, 0xfe])
    try content.write(to: original)
    let time = Date(timeIntervalSince1970: 1_700_000_000)
    try FileManager.default.setAttributes([.modificationDate: time], ofItemAtPath: original.path)
    let run = TestRun(shells: [SpyShell(), SpyShell("web-2")])
    try await replicate(with: run)
    #expect(warnings(of: run) == [])
    let isIdentical = FileManager.default.contents(atPath: scratch.file(replicaPath)) == content
    #expect(isIdentical)
    let attributes = try FileManager.default.attributesOfItem(atPath: scratch.file(replicaPath))
    #expect(attributes[.modificationDate] as? Date == time)
    #expect(try [scratch.mode(of: replicaPath), scratch.mode(of: "second")] == [0o600, 0o700])
  }

  @Test(
    "replication warns and leaves no file if the copy is corrupt or the disk is nearly full",
    arguments: [
      ("cat >>", "tr a b >>", "the checksum of the copy differs"),
      ("df -Pk", #"printf "%s\n" "" "disk 104857600 0 5242880" "#, "5120 MiB are free"),
    ])
  func failedCopy(command: String, replacement: String, cause: String) async throws {
    let faulty = SpyShell(
      "web-2",
      modifyCommand: { original in
        var changed = original
        changed.line = original.line.replacing(command, with: replacement)
        return changed
      })
    let run = TestRun(shells: [SpyShell(), faulty])
    try await replicate(with: run)
    #expect(warnings(of: run).map { $0.contains(cause) } == [true], "\(run.log.notes)")
    #expect(try FileManager.default.contentsOfDirectory(atPath: scratch.file("second")) == [])
    #expect(!"\(run.log.events) \(faulty.commands.map(\.line))".contains("confidential"))
  }

  @Test("replication warns if the destination host is unreachable")
  func unreachableDestination() async throws {
    let lost = ScriptedShell("web-2", [("helix-replica", respondInOrder([nil]))])
    let run = TestRun(shells: [SpyShell(), lost])
    try await replicate(with: run)
    #expect(
      warnings(of: run) == [
        "warning: failed to copy the snapshot to web-2, continuing without the copy:"
          + " connection lost: broken pipe"
      ])
  }

  @Test("replication warns if it times out")
  func timeLimit() async throws {
    let clock = ManualClock()
    let hanging: ScriptedShell.Answer = { _ in
      // The step and the copy each wait for their time limit.
      await clock.waitForSleepers(2)
      clock.advance(by: .seconds(60))
      try await Task.sleep(for: .seconds(3600))
      return CommandOutput(status: 0)
    }
    let run = TestRun(
      shells: [ScriptedShell("web-1", [("snapshot", hanging)]), SpyShell("web-2")], clock: clock)
    try await replicate(with: run)
    #expect(warnings(of: run).map { $0.hasSuffix("timed out after 60 s") } == [true])
  }
}

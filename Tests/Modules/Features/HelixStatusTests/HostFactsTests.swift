import Foundation
import HelixModel
import HelixPlan
@testable import HelixStatus
@testable import ResourceTestSupport
import TestSupport
import Testing

/// A fixture directory with a host's raw output for `helix-infra facts`, and the expected parsed facts.
struct HostFactsCase: CustomTestStringConvertible, Sendable {
  let folder: URL

  var testDescription: String { folder.lastPathComponent }

  static let all: [HostFactsCase] = {
    let root = fixtureDirectory(of: "HelixStatusTests").appending(path: "host-facts")
    let names = (try? FileManager.default.contentsOfDirectory(atPath: root.path)) ?? []
    return names.sorted().map { HostFactsCase(folder: root.appending(path: $0)) }
  }()

  /// Reads the fact responses from the fixture's files, skipping missing files.
  ///
  /// Each file contains the exit status on its first line, followed by the output.
  func answers() throws -> [FactID: FactAnswer] {
    var answers: [FactID: FactAnswer] = [:]
    for request in HostFacts.requests {
      let file = folder.appending(path: "facts/\(request.id).txt")
      guard let text = try? String(contentsOf: file, encoding: .utf8) else { continue }
      let lines = text.split(separator: "\n", maxSplits: 1, omittingEmptySubsequences: false)
      let status = try #require(lines.first.flatMap { Int($0) })
      answers[request.id] = FactAnswer(
        status: status, output: lines.count > 1 ? String(lines[1]) : "")
    }
    return answers
  }
}

@Suite("general host facts")
struct HostFactsTests {
  @Test("parses a host's output into the expected facts", arguments: HostFactsCase.all)
  func matchesGoldenFile(_ fixture: HostFactsCase) throws {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
    let facts = try HostFacts(fixture.answers())
    let text = String(decoding: try encoder.encode(facts), as: UTF8.self) + "\n"
    try expectRecorded(text, at: fixture.folder.appending(path: "facts.json"))
  }

  @Test("finds the fixtures")
  func casesAreFound() { #expect(HostFactsCase.all.count >= 3) }

  @Test("rejects incomplete output")
  func incompleteOutput() throws {
    var answers = try #require(HostFactsCase.all.first).answers()
    let id = SystemFacts.fact.request.id
    answers[id]?.output.removeLast("asked\n".count)
    let error = #expect(throws: Diagnostic.self) { try HostFacts(answers) }
    #expect(error?.summary == "the host did not report its operating system")
    answers[id] = nil
    #expect(throws: Diagnostic.self) { try HostFacts(answers) }
  }

  @Test(
    "gathers this machine's facts in every supported shell",
    arguments: ["sh", "bash", "busybox sh"])
  func gathersLocalFacts(shell: String) throws {
    let words = shell.split(separator: " ").map(String.init)
    try #require(isInstalled(words[0]), "\(words[0]) is not installed")
    var answers: [FactID: FactAnswer] = [:]
    for request in HostFacts.requests {
      answers[request.id] = try answer(request.command, of: words)
    }
    let facts = try HostFacts(answers)
    #expect(facts.hostname == ProcessInfo.processInfo.hostName.prefix { $0 != "." })
    #expect(facts.machine.cpus ?? 0 > 0)
    #expect(facts.memory.total ?? 0 > facts.memory.available ?? .max)
    #expect(facts.rootDisk.total ?? 0 > facts.rootDisk.available ?? .max)
    #expect(facts.uptime ?? 0 > 0)
    #expect(facts.timezone != nil)
    #expect(facts.login.user == NSUserName())
    #expect(facts.login.through == nil)
  }

  private func isInstalled(_ program: String) -> Bool {
    ["/bin", "/usr/bin"].contains {
      FileManager.default.isExecutableFile(atPath: "\($0)/\(program)")
    }
  }

  private func answer(_ command: String, of shell: [String]) throws -> FactAnswer {
    let result = try run("env", ["-u", "SUDO_USER", "LC_ALL=C"] + shell + ["-c", command])
    return FactAnswer(status: Int(result.status), output: result.output)
  }
}

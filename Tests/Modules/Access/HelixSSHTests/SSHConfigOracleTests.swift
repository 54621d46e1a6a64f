import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

/// Compares our evaluation of SSH config files with the output of `ssh -G`.
@Suite(
  "ssh_config compatibility with OpenSSH", .tags(.live),
  .enabled(if: SSHClient.isAvailable, "ssh is not installed"))
struct SSHConfigOracleTests {
  @Test("each fixture resolves to the same settings as ssh -G", arguments: SSHConfigCase.all)
  func fixturesMatchOpenSSH(testCase: SSHConfigCase) throws {
    let folder = try ScratchFolder()
    let config = try testCase.write(to: folder)
    #expect(!testCase.calls.isEmpty)
    for call in testCase.calls {
      try expectSameConfigAsOpenSSH(try testCase.words(call, folder, config: config), "ssh \(call)")
    }
  }

  @Test("the ssh_config fixtures contain at least 130 test cases")
  func fixtureCount() {
    #expect(SSHConfigCase.all.count >= 130)
  }

  @Test("tokenizes random quoted and escaped values like OpenSSH")
  func randomWords() throws {
    var random = SeededGenerator(seed: 92)
    let folder = try ScratchFolder()
    let pieces = ["a", "b", " ", "\t", "\"", "'", "\\", "#", "=", "\\\"", "\\ ", "ä", "x"]
    for _ in 0..<tries(120) {
      let value = (0..<8).map { _ in pieces.randomElement(using: &random) ?? "" }.joined()
      let config = try folder.write("Port 2222\nUser \(value)\n", to: "config")
      try expectSameConfigAsOpenSSH(["-F", config, "web-1"], "User \(value)")
    }
  }

  @Test("evaluates random Host and Match blocks like OpenSSH")
  func randomFiles() throws {
    var random = SeededGenerator(seed: 7)
    let folder = try ScratchFolder()
    for _ in 0..<tries(120) {
      let text = (0..<12).map { _ in RandomConfig.line(&random) }.joined(separator: "\n") + "\n"
      let config = try folder.write(text, to: "config")
      try expectSameConfigAsOpenSSH(
        ["-F", config, ["web-1", "db-2", "Web-3"].randomElement(using: &random) ?? ""], text)
    }
  }

  private func expectSameConfigAsOpenSSH(_ words: [String], _ comment: String) throws {
    let theirs = try SSHClient.effectiveConfig(words)
    let ours = try ResolvedConfig(words)?.values
    #expect(
      (ours == nil) == (theirs == nil), "\(comment): only one implementation rejects the config")
    guard let ours, let theirs else { return }
    for (keyword, value) in ours.sorted(by: { $0.key < $1.key }) {
      #expect(value == theirs[keyword] ?? [], "\(comment): \(keyword)")
    }
  }
}

/// Generates random config lines that refer to the same few hosts.
private enum RandomConfig {
  static func line(_ random: inout SeededGenerator) -> String {
    let host = ["web-1", "web-*", "!web-1", "db-?", "*", "real", "Web-3"]
    func name(_ random: inout SeededGenerator) -> String {
      host.randomElement(using: &random) ?? ""
    }
    switch Int.random(in: 0..<14, using: &random) {
    case 0, 1: return "Host \(name(&random)) \(name(&random))"
    case 2: return "Match host \(name(&random)),\(name(&random))"
    case 3: return "Match \(Bool.random(using: &random) ? "!" : "")originalhost \(name(&random))"
    case 4: return "Match user o* host \(name(&random))"
    case 5: return "Match final"
    case 6: return "Match !final host \(name(&random))"
    case 7: return "HostName \(["real", "%h.org", "Web-3"].randomElement(using: &random) ?? "")"
    case 8: return "User \(["ops", "dba"].randomElement(using: &random) ?? "")"
    case 9: return "Port \(Int.random(in: 1...4, using: &random))"
    case 10: return "IdentityFile /k\(Int.random(in: 1...4, using: &random))"
    case 11: return "ProxyJump \(["none", "a", "b,c"].randomElement(using: &random) ?? "")"
    case 12: return "ProxyCommand \(["none", "nc %h"].randomElement(using: &random) ?? "")"
    default: return "ConnectTimeout \(["none", "5", "6"].randomElement(using: &random) ?? "")"
    }
  }
}

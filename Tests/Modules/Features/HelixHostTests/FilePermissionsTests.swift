import Foundation
@testable import HelixHost
import HelixModel
import TestSupport
import Testing

private let python = ProcessInfo.processInfo.environment["HELIX_ORACLES"].map { "\($0)/bin/python" }

@Suite("file modes")
struct FilePermissionsTests {
  @Test(
    "rejects an invalid mode", arguments: ["", "888", "u", "z+r", "u+z", "u+r,", "77777"])
  func invalidMode(text: String) {
    #expect(FilePermissions(text) == nil)
  }

  @Test(
    "evaluates symbolic modes as Ansible does",
    .enabled(if: python != nil, "ansible is not in $HELIX_ORACLES (pip install ansible-core)"))
  func matchesAnsible() throws {
    var random = SeededGenerator(seed: 1_907)
    var cases: [(mode: String, isDirectory: Bool, word: String)] = []
    for _ in 0..<2000 {
      cases.append(
        (
          String(Int.random(in: 0...0o7777, using: &random), radix: 8),
          Bool.random(using: &random), Self.randomSymbolicMode(&random)
        ))
    }
    let script = """
      import os, stat, sys, types
      from ansible.module_utils.basic import AnsibleModule
      os.umask(0o022)
      for line in sys.stdin.read().splitlines():
          mode, sort, word = line.split(" ")
          bits = int(mode, 8) | (stat.S_IFDIR if sort == "d" else stat.S_IFREG)
          seen = types.SimpleNamespace(st_mode=bits)
          print("%04o" % AnsibleModule._symbolic_mode_to_octal(seen, word))
      """
    let input = cases.map { "\($0.mode) \($0.isDirectory ? "d" : "f") \($0.word)\n" }.joined()
    let answer = try run(try #require(python), ["-c", script], input: input)
    let expected = answer.output.split(separator: "\n").map(String.init)
    try #require(expected.count == cases.count, "\(answer.all)")
    for (expectedMode, testCase) in zip(expected, cases) {
      let permissions = try #require(FilePermissions(testCase.word), "\(testCase)")
      #expect(
        permissions.applied(to: testCase.mode, isDirectory: testCase.isDirectory) == expectedMode,
        "\(testCase)")
    }
  }

  @Test("chmod sets the planned mode regardless of the umask")
  func chmod() throws {
    var random = SeededGenerator(seed: 1_908)
    let folder = try ScratchFolder()
    var script = "cd \(folder.path); umask 077; mkdir d; touch f\n"
    var cases: [(mode: String, description: String)] = []
    while cases.count < 300 {
      let text = Self.randomSymbolicMode(&random)
      guard let permissions = FilePermissions(text), !permissions.mixesClassesAndPermissions else {
        continue
      }
      let mode = String(Int.random(in: 0...0o7777, using: &random), radix: 8)
      let name = Bool.random(using: &random) ? "d" : "f"
      script +=
        "chmod 0000\(mode) \(name); chmod \(permissions.chmodArgument) \(name); stat -c %04a \(name)\n"
      cases.append(
        (permissions.applied(to: mode, isDirectory: name == "d"), "\(name) \(mode) \(text)"))
    }
    let result = try run(script: script + "chmod 700 d\n")
    let modes = result.output.split(separator: "\n").map(String.init)
    try #require(modes.count == cases.count, "\(result.all)")
    for (mode, testCase) in zip(modes, cases) {
      #expect(mode == testCase.mode, "\(testCase.description)")
    }
  }

  private static func randomSymbolicMode(_ random: inout SeededGenerator) -> String {
    (0..<Int.random(in: 1...3, using: &random)).map { _ in
      let users = ["", "a", "u", "g", "o", "ug", "go", "ugo"].randomElement(using: &random) ?? ""
      let operations = (0..<Int.random(in: 1...2, using: &random)).map { _ in
        let sign = ["+", "-", "="].randomElement(using: &random) ?? "+"
        let letters = (0..<Int.random(in: 0...3, using: &random)).map { _ in
          ["r", "w", "x", "X", "s", "t", "u", "g", "o"].randomElement(using: &random) ?? "r"
        }
        return sign + letters.joined()
      }
      return users + operations.joined()
    }.joined(separator: ",")
  }
}

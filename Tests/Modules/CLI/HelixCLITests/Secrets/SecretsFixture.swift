import Foundation
import TestSupport
import Testing

/// A temporary project with an empty home directory, isolated from the user's keys.
final class SecretsFixture {
  let folder = FileManager.default.temporaryDirectory
    .appendingPathComponent("helix-secrets-\(UUID().uuidString)")

  private let command: [String]

  init(command: [String] = [helixInfra]) throws {
    self.command = command
    for name in ["home", "tmp", "secrets"] {
      try FileManager.default.createDirectory(
        at: folder.appendingPathComponent(name), withIntermediateDirectories: true)
    }
  }

  deinit { try? FileManager.default.removeItem(at: folder) }

  var helix: HelixCommand {
    HelixCommand(
      command, in: folder,
      environment: [
        "PATH": ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin",
        "HOME": folder.appendingPathComponent("home").path,
        "TMPDIR": folder.appendingPathComponent("tmp").path,
        "SOPS_AGE_KEY_FILE": folder.appendingPathComponent("age.key").path,
      ])
  }

  func secrets(
    _ arguments: String..., input: String = "", with variables: [String: String] = [:]
  ) throws -> ProcessResult {
    try helix.with(variables)(["secrets"] + arguments, input: input)
  }

  /// Creates an identity and a creation rule for `secrets/`, and returns the public key.
  @discardableResult
  func prepare(rule: String = "") throws -> String {
    let created = try secrets("keygen", "-o", "age.key")
    try #require(created.status == 0, "\(created.all)")
    let recipient = created.output.trimmingCharacters(in: .newlines)
    try write(
      "creation_rules:\n  - path_regex: ^secrets/\n    age: \(recipient)\n\(rule)",
      to: ".sops.yaml")
    return recipient
  }

  /// Writes a file and encrypts it in place.
  func writeEncrypted(_ text: String, at path: String) throws {
    try write(text, to: path)
    let ran = try secrets("encrypt", "-i", path)
    try #require(ran.status == 0, "\(ran.all)")
  }

  func write(_ text: String, to path: String) throws {
    let file = folder.appendingPathComponent(path)
    try FileManager.default.createDirectory(
      at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
    try text.write(to: file, atomically: true, encoding: .utf8)
  }

  func text(_ path: String) throws -> String {
    try String(contentsOf: folder.appendingPathComponent(path), encoding: .utf8)
  }

  /// Returns environment variables that set `script` as the editor.
  func editor(_ script: String) throws -> [String: String] {
    try write("\(script)\n", to: "home/editor")
    // Run the script through sh, because executing a newly written file can fail.
    return ["SOPS_EDITOR": "sh \(folder.appendingPathComponent("home/editor").path)"]
  }

  func git(_ arguments: String...) throws {
    let ran = try run("/usr/bin/git", arguments, in: folder)
    try #require(ran.status == 0, "\(ran.all)")
  }
}

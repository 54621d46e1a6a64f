import Foundation
import HelixModel
import HelixSecrets
import TestSupport
import Testing

/// The script that computes a fingerprint on a host, as documented by `Fingerprinter`.
private let hostScript = #"""
  IFS= read -r key
  inner=$({ printf '%s:' "$key"; cat FILE; } | sha256sum | cut -c1-64)
  printf '%s:%s' "$key" "$inner" | sha256sum | cut -c1-64
  """#

@Suite("fingerprints")
struct FingerprintTests {
  let scratch: ScratchFolder
  let key: SecretValue
  let fingerprinter: KeyedFingerprinter

  init() throws {
    scratch = try ScratchFolder()
    let folder = try scratch.folder("secrets")
    try scratch.write("canary-7f3c9a51\n", to: "secrets/token")
    key = try FingerprintKeyFile(path: "\(scratch.path)/state/fingerprint-key").key()
    fingerprinter = KeyedFingerprinter(key: key, secrets: FolderSecretStore(folder: folder))
  }

  @Test(
    "a shell script that uses sha256sum computes the same fingerprint as helix-infra",
    arguments: [
      "", "\n", "short", "token: %s\\n \"'$(x)`é‹›\n\n", String(repeating: "x", count: 9999),
    ])
  func matchesHostScript(value: String) throws {
    let file = try scratch.write(value, to: "copy")
    let script = hostScript.replacing("FILE", with: file)
    let line = String(decoding: key.reveal(), as: UTF8.self) + "\n"
    let theirs = try output(of: "/bin/sh", ["-c", script], input: line)
    #expect(try fingerprinter.fingerprint(of: TemplateText(value)) == theirs)
  }

  @Test("replaces secret references with their values before fingerprinting a text")
  func substitutesSecrets() throws {
    let named: TemplateText = "token: \(secret: SecretName("token"))\n"
    let filled: TemplateText = "token: canary-7f3c9a51\n"
    #expect(
      try fingerprinter.fingerprint(of: named) == fingerprinter.fingerprint(of: filled))
  }

  @Test(
    "fingerprints a secret without its prefix, and returns nil if the prefix is missing"
  )
  func fingerprintsAfterPrefix() throws {
    let token = SecretName("token")
    #expect(
      try fingerprinter.fingerprint(of: token, after: "canary-")
        == fingerprinter.fingerprint(of: "7f3c9a51"))
    #expect(try fingerprinter.fingerprint(of: token, after: "7f") == nil)
  }

  @Test("different fingerprint keys produce different fingerprints for the same value")
  func dependsOnKey() throws {
    let other = try FingerprintKeyFile(path: "\(scratch.path)/other-key").key()
    let otherFingerprinter = KeyedFingerprinter(
      key: other, secrets: FolderSecretStore(folder: scratch.path))
    #expect(try otherFingerprinter.fingerprint(of: "x") != fingerprinter.fingerprint(of: "x"))
  }

  @Test("returns no fingerprint if the text contains an unresolved value")
  func skipsUnresolvedValues() throws {
    #expect(try fingerprinter.fingerprint(of: "a\(learned: LearnedName("id"))") == nil)
  }

  @Test("reports an unknown secret even if the text also contains an unresolved value")
  func reportsUnknownSecret() throws {
    let text: TemplateText = "\(learned: LearnedName("id"))\(secret: SecretName("tokem"))"
    let problem = try #require(throws: Diagnostic.self) {
      try fingerprinter.fingerprint(of: text)
    }
    #expect(problem.summary == "no secret named \"tokem\"")
    #expect(!debugOutput(problem).contains("canary"))
  }

  @Test("omits the details of an unexpected secret store error from the diagnostic")
  func unknownStoreError() throws {
    let leaky = KeyedFingerprinter(key: key, secrets: LeakyStore())
    let problem = try #require(throws: Diagnostic.self) {
      try leaky.fingerprint(of: "\(secret: SecretName("token"))")
    }
    #expect(!debugOutput(problem).contains("canary"))
  }

  @Test("computes the same digest as sha256sum", arguments: ["", "abc", "é\n"])
  func digest(text: String) throws {
    let line = try output(of: "/bin/sh", ["-c", "sha256sum | cut -c1-64"], input: text)
    #expect(fingerprinter.digest(of: text) == line)
  }

  @Test("omits the fingerprint key from debug output")
  func omitsKeyFromDebugOutput() {
    #expect(!debugOutput(fingerprinter).contains(String(decoding: key.reveal(), as: UTF8.self)))
  }
}

/// A store whose errors contain the secret value.
private struct LeakyStore: SecretStore {
  struct LeakyError: Error { let value: String }

  func value(of name: SecretName) throws -> SecretValue {
    throw LeakyError(value: "canary")
  }
}

@Suite("fingerprint key file")
struct FingerprintKeyFileTests {
  let scratch: ScratchFolder

  init() throws { scratch = try ScratchFolder() }

  @Test("generates the fingerprint key once, with owner-only file and directory permissions")
  func generatesOnce() throws {
    let file = FingerprintKeyFile(path: "\(scratch.path)/state/fingerprint-key")
    let key = try file.key().reveal()
    #expect(key.count == 64)
    #expect(try file.key().reveal() == key)
    #expect(try scratch.mode(of: "state/fingerprint-key") == 0o600)
    #expect(try scratch.mode(of: "state") == 0o700)
    let left = try FileManager.default.contentsOfDirectory(atPath: "\(scratch.path)/state")
    #expect(left == ["fingerprint-key"])
  }

  @Test("concurrent runs use the same fingerprint key")
  func concurrentRunsShareKey() async throws {
    let file = FingerprintKeyFile(path: "\(scratch.path)/state/fingerprint-key")
    let keys = try await withThrowingTaskGroup(of: [UInt8].self) { group in
      for _ in 0..<16 { group.addTask { try file.key().reveal() } }
      return try await group.reduce(into: Set<[UInt8]>()) { $0.insert($1) }
    }
    #expect(keys.count == 1)
  }

  @Test(
    "rejects an invalid key file without modifying it",
    arguments: ["", "canary", String(repeating: "A", count: 64), String(repeating: "a", count: 65)])
  func rejectsInvalidKeyFile(text: String) throws {
    let path = try scratch.write(text, to: "fingerprint-key")
    let problem = try #require(throws: Diagnostic.self) { try FingerprintKeyFile(path: path).key() }
    #expect(problem.summary == "\(path) is not a valid fingerprint key")
    #expect(try String(contentsOfFile: path, encoding: .utf8) == text)
    #expect(!debugOutput(problem).contains("canary"))
  }

  @Test("rejects a key file that other users can read")
  func rejectsWorldReadableKey() throws {
    let path = try scratch.write(
      String(repeating: "a", count: 64), to: "fingerprint-key", mode: 0o644)
    let problem = try #require(throws: Diagnostic.self) { try FingerprintKeyFile(path: path).key() }
    #expect(problem.remedy == "chmod 600 \(path)")
  }

  @Test("saving the fingerprint key fails if its directory cannot be created")
  func failsWithoutFolder() throws {
    let file = FingerprintKeyFile(path: "\(scratch.path)/not/there/key")
    let problem = try #require(throws: Diagnostic.self) { try file.key() }
    #expect(problem.summary.hasPrefix("cannot save the fingerprint key "))
  }

  @Test("a non-empty HELIX_FINGERPRINT_KEY_FILE overrides the default key file path")
  func environmentOverridesPath() {
    let name = "HELIX_FINGERPRINT_KEY_FILE"
    #expect(FingerprintKeyFile(environment: [name: "/keys/a"]).path == "/keys/a")
    #expect(FingerprintKeyFile(environment: [name: ""]).path == ".helix-infra/fingerprint-key")
    #expect(FingerprintKeyFile(environment: [:]).path == ".helix-infra/fingerprint-key")
  }
}

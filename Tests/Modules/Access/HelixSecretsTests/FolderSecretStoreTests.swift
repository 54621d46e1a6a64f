import Foundation
import HelixModel
import HelixSecrets
import TestSupport
import Testing

/// A secret value that must never appear in output.
///
/// The tests write it to the files that the store should reject.
private let canary = "canary-7f3c9a51"

@Suite("secrets directory")
struct FolderSecretStoreTests {
  let scratch: ScratchFolder
  let store: FolderSecretStore

  init() throws {
    scratch = try ScratchFolder()
    store = FolderSecretStore(folder: try scratch.folder("secrets"))
  }

  @Test("returns the file's contents without the trailing newline", arguments: ["", "\n"])
  func trimsTrailingNewline(ending: String) throws {
    try scratch.write(canary + ending, to: "secrets/token")
    #expect(try store.value(of: SecretName("token")).reveal() == Array(canary.utf8))
  }

  @Test("keeps returning a secret's cached value after its file changes")
  func readOnce() throws {
    try scratch.write(canary, to: "secrets/token")
    _ = try store.value(of: SecretName("token"))
    try scratch.write("another", to: "secrets/token")
    #expect(try store.value(of: SecretName("token")).reveal() == Array(canary.utf8))
  }

  @Test("reads a previously rejected secret file once its permissions are fixed")
  func rereadsAfterFix() throws {
    try scratch.write(canary, to: "secrets/token", mode: 0o644)
    #expect(throws: Diagnostic.self) { try store.value(of: SecretName("token")) }
    try scratch.write(canary, to: "secrets/token")
    #expect(try store.value(of: SecretName("token")).reveal() == Array(canary.utf8))
  }

  @Test("for an unknown secret, suggests a similar name and a command to store the value")
  func suggestsFixForUnknownSecret() throws {
    try scratch.write(canary, to: "secrets/k3s-token")
    let problem = try lookupError(of: "k3s-tokn")
    #expect(problem.summary == "no secret named \"k3s-tokn\"")
    let remedy = try #require(problem.remedy?.text)
    #expect(remedy.contains("did you mean \"k3s-token\"?"))
    let folder = "\(scratch.path)/secrets"
    #expect(remedy.hasSuffix("(umask 077; cat > \(folder)/k3s-tokn)"))
  }

  @Test(
    "the error for a missing or empty secret advises recovering it, not generating a new one",
    arguments: ["none", "empty"])
  func advisesRecovery(name: String) throws {
    try scratch.write("", to: "secrets/empty")
    let remedy = try #require(try lookupError(of: name).remedy?.text)
    #expect(remedy.contains("recover") && !remedy.contains("openssl"), "\(remedy)")
  }

  @Test("the command suggested for a missing secret creates a valid secret file")
  func suggestedCommandWorks() throws {
    let store = FolderSecretStore(folder: "\(scratch.path)/new folder")
    let problem = try lookupError(of: "k3s-token", in: store)
    let remedy = try #require(problem.remedy?.text)
    let line = "echo \(canary) | " + remedy[try #require(remedy.range(of: "(umask")).lowerBound...]
    _ = try output(of: "/bin/sh", ["-c", line])
    #expect(try store.value(of: SecretName("k3s-token")).reveal() == Array(canary.utf8))
    #expect(try scratch.mode(of: "new folder") == 0o700)
  }

  @Test(
    "rejects a secret file that other users can access",
    arguments: [0o640, 0o604, 0o644, 0o660, 0o620, 0o666])
  func rejectsInsecureMode(bits: Int) throws {
    try scratch.write(canary, to: "secrets/token", mode: bits)
    let problem = try lookupError(of: "token")
    #expect(problem.summary.contains("mode \(String(bits, radix: 8))"))
    #expect(problem.remedy == "chmod 600 \(scratch.path)/secrets/token")
  }

  @Test("accepts a secret file that only its owner can access", arguments: [0o600, 0o400])
  func ownerOnlyMode(bits: Int) throws {
    try scratch.write(canary, to: "secrets/token", mode: bits)
    #expect(try store.value(of: SecretName("token")).reveal() == Array(canary.utf8))
  }

  @Test(
    "rejects a secret file that is not a single line of text",
    arguments: [
      ("", "is empty"), ("\n", "is empty"), (" \t\n", "is empty"),
      ("\(canary)\nmore", "multiple lines"), ("\(canary)\n\n", "multiple lines"),
      ("\(canary)\r\n", "carriage return"), ("\(canary)\0", "NUL"),
    ])
  func rejectsInvalidContents(text: String, words: String) throws {
    try scratch.write(text, to: "secrets/token")
    #expect(try lookupError(of: "token").summary.contains(words))
  }

  @Test("suggests a SOPS file for a value with several lines")
  func suggestsSOPSForSeveralLines() throws {
    try scratch.write("\(canary)\nmore", to: "secrets/token")
    let remedy: String? = try lookupError(of: "token").remedy?.text
    #expect(remedy?.contains("SOPS file") == true)
  }

  @Test("rejects a secret file that is not valid UTF-8")
  func rejectsInvalidUTF8() throws {
    try scratch.write(Array(canary.utf8) + [0xC3, 0x28], to: "secrets/token")
    #expect(try lookupError(of: "token").summary.contains("not UTF-8"))
  }

  @Test("rejects a secret file that exceeds the size limit")
  func rejectsOversizedFile() throws {
    try scratch.write(String(repeating: canary, count: 10_000), to: "secrets/token")
    #expect(try lookupError(of: "token").summary.contains("larger than 64 KiB"))
  }

  @Test(
    "rejects secret names that are not plain file names",
    arguments: ["", ".", "..", "../outside", "a/b", "/etc/shadow", ".hidden", "a\0b", "a\nb"])
  func rejectsInvalidNames(name: String) throws {
    try scratch.write(canary, to: "outside")
    #expect(try lookupError(of: name).summary.contains("invalid secret name"))
  }

  @Test("follows symlinks only within the secrets directory")
  func restrictsSymlinks() throws {
    let outside = try scratch.write(canary, to: "outside")
    try scratch.write(canary, to: "secrets/inside")
    let files = FileManager.default
    try files.createSymbolicLink(
      atPath: "\(scratch.path)/secrets/away", withDestinationPath: outside)
    try files.createSymbolicLink(
      atPath: "\(scratch.path)/secrets/alias", withDestinationPath: "inside")
    #expect(try lookupError(of: "away").summary.contains("points outside"))
    #expect(try store.value(of: SecretName("alias")).reveal() == Array(canary.utf8))
  }

  @Test(
    "rejects a symlink into a similarly named directory, such as secrets-old"
  )
  func siblingFolder() throws {
    try scratch.folder("secrets-old")
    let old = try scratch.write(canary, to: "secrets-old/token")
    try FileManager.default.createSymbolicLink(
      atPath: "\(scratch.path)/secrets/token", withDestinationPath: old)
    #expect(try lookupError(of: "token").summary.contains("points outside"))
  }

  @Test(
    "rejects a directory or named pipe in place of a secret file, without blocking",
    .timeLimit(.minutes(1)))
  func rejectsNonRegularFiles() throws {
    try scratch.folder("secrets/folder")
    #expect(mkfifo("\(scratch.path)/secrets/pipe", 0o600) == 0)
    #expect(try lookupError(of: "folder").summary.contains("not a regular file"))
    #expect(try lookupError(of: "pipe").summary.contains("not a regular file"))
  }

  @Test("lists secret names in sorted order and skips other files")
  func listsSecretNames() throws {
    for name in ["b", "a", ".hidden", "README.md", "cluster.sops.yaml"] {
      try scratch.write(canary, to: "secrets/\(name)")
    }
    #expect(try store.names() == [SecretName("a"), SecretName("b")])
  }

  @Test("omits secret values from debug output")
  func omitsValuesFromDebugOutput() throws {
    try scratch.write(canary, to: "secrets/token")
    let value = try store.value(of: SecretName("token"))
    #expect(!debugOutput(value).contains(canary))
    #expect(!debugOutput(store).contains(canary))
  }

  /// Returns the error from looking up a secret, and checks that the error does not contain the canary.
  private func lookupError(
    of name: String, in other: FolderSecretStore? = nil,
    sourceLocation: Testing.SourceLocation = #_sourceLocation
  ) throws -> Diagnostic {
    let problem = try #require(throws: Diagnostic.self, sourceLocation: sourceLocation) {
      try (other ?? store).value(of: SecretName(name))
    }
    #expect(!debugOutput(problem).contains(canary), sourceLocation: sourceLocation)
    #expect(problem.location == nil, "a location would print the line with the secret")
    return problem
  }
}

/// Returns the combined description, dump and reflection output for a value.
func debugOutput(_ value: Any) -> String {
  var text = String(describing: value) + String(reflecting: value)
  dump(value, to: &text)
  for child in Mirror(reflecting: value).children { text += "\(child)" }
  return text
}

import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixAge

private let python = ProcessInfo.processInfo.environment["HELIX_ORACLES"].map { "\($0)/bin/python" }

/// Tests against Debian's age package and against pyrage from `HELIX_ORACLES`.
///
/// A test is skipped if its program is missing.
@Suite("compatibility with age and pyrage, in both directions")
struct OracleTests {
  private static let sizes = [0, 1, 65_535, 65_536, 65_537, 1_048_576]

  @Test(
    "interoperates with age",
    .needsProgram("age"),
    arguments: ["classic.txt", "ed25519", "rsa"], sizes)
  func interoperatesWithAge(key: String, size: Int) throws {
    let (folder, plain) = (try Folder(), pseudorandomBytes(size))
    try folder.write(plain, to: "plain")
    let identities = try keys.identities(key)
    let recipient = try #require(identities.first?.recipients.first)
    let path = try Self.privateCopy(of: key, in: folder)
    for armored in [false, true] {
      let ours = try AgeFile.encrypt(plain, to: [keys.recipient(recipient)], armored: armored)
      try folder.write(ours, to: "ours")
      let opened = try run(
        "age", ["-d", "-i", path, "-o", folder.path("opened"), folder.path("ours")])
      try #require(opened.status == 0, "\(opened.all)")
      // age creates no output file for empty plaintext.
      #expect(try plain.isEmpty || folder.read("opened") == plain)

      let sealed = try run(
        "age",
        (armored ? ["-a"] : [])
          + ["-r", recipient, "-o", folder.path("theirs"), folder.path("plain")])
      try #require(sealed.status == 0, "\(sealed.all)")
      #expect(try AgeFile.decrypt(folder.read("theirs"), with: identities) == plain)
    }
  }

  @Test(
    "the age CLI decrypts a file that helix-infra encrypted with a passphrase",
    .needsProgram("age")
  )
  func agePassphrase() throws {
    let folder = try Folder()
    let recipient = try PassphraseRecipient(SecretValue("open sesame"), logN: 8)
    try folder.write(try AgeFile.encrypt(pseudorandomBytes(70_000), to: [recipient]), to: "ours")
    let command = ["age", "-d", "-o", folder.path("opened"), folder.path("ours")]
    let result = try run(
      "python3", ExpectScript.arguments(typing: "open sesame\n", at: "passphrase", into: command))
    try #require(result.status == 0, "\(result.all)")
    #expect(try folder.read("opened") == pseudorandomBytes(70_000))
  }

  @Test(
    "interoperates with pyrage", .enabled(if: python != nil, "pyrage is not in $HELIX_ORACLES"),
    arguments: ["classic.txt", "ed25519", "rsa"], sizes)
  func interoperatesWithPyrage(key: String, size: Int) throws {
    let (folder, plain) = (try Folder(), pseudorandomBytes(size))
    try folder.write(plain, to: "plain")
    let identities = try keys.identities(key)
    let recipient = try #require(identities.first?.recipients.first)
    try folder.write(try AgeFile.encrypt(plain, to: [keys.recipient(recipient)]), to: "ours")
    let path = fixtures.appendingPathComponent(key).path
    let result = try run(
      try #require(python), ["-c", Self.script, path, recipient, folder.url.path])
    try #require(result.status == 0, "\(result.all)")
    #expect(try folder.read("opened") == plain)
    #expect(try AgeFile.decrypt(folder.read("theirs"), with: identities) == plain)
  }

  /// A Python script that uses pyrage to decrypt the file `ours`, and to encrypt the file `plain` to the file `theirs`.
  private static let script = """
    import sys, pyrage
    path, recipient, folder = sys.argv[1:]
    text = open(path, "rb").read()
    if text.startswith(b"-----"):
        identity = pyrage.ssh.Identity.from_buffer(text)
        recipient = pyrage.ssh.Recipient.from_str(recipient)
    else:
        identity = pyrage.x25519.Identity.from_str(text.decode().split()[-1])
        recipient = pyrage.x25519.Recipient.from_str(recipient)
    ours = open(folder + "/ours", "rb").read()
    open(folder + "/opened", "wb").write(pyrage.decrypt(ours, [identity]))
    plain = open(folder + "/plain", "rb").read()
    open(folder + "/theirs", "wb").write(pyrage.encrypt(plain, [recipient]))
    """

  /// Copies a key fixture with mode 600, regardless of its mode in the checkout.
  private static func privateCopy(of key: String, in folder: Folder) throws -> String {
    try folder.write(try fixture(key), to: key)
    chmod(folder.path(key), 0o600)
    return folder.path(key)
  }
}

import Crypto
import FuzzTargets
import HelixModel
import TestSupport
import Testing

@testable import HelixAge

@Suite("age keys")
struct AgeKeysTests {
  @Test("parses generated keys and key files", arguments: [AgeKeyPair.KeyType.x25519, .hybrid])
  func parsesGeneratedKeys(keyType: AgeKeyPair.KeyType) throws {
    var generator = SeededGenerator(seed: 7)
    let pair = try AgeKeyPair(keyType, using: &generator)
    let identity = try keys.identity(String(decoding: pair.identity.reveal(), as: UTF8.self))
    #expect(identity.recipients == [pair.recipient])
    #expect(try keys.recipient(pair.recipient).text == pair.recipient)
    let file = pair.keyFile(created: "2026-01-02T03:04:05Z")
    let lines = String(decoding: file.reveal(), as: UTF8.self).split(separator: "\n")
    #expect(
      lines.dropLast() == ["# created: 2026-01-02T03:04:05Z", "# public key: \(pair.recipient)"])
    #expect(try keys.identities(in: file, path: "keys.txt").map(\.recipients) == [[pair.recipient]])
  }

  @Test("omits key material from debug output")
  func omitsKeyMaterial() throws {
    for name in ["classic.txt", "quantum.txt", "ed25519", "rsa", "ed25519-locked"] {
      var shown = ""
      for identity in try ScriptedPrompt(nil).keys.identities(name) { dump(identity, to: &shown) }
      #expect(shown.hasPrefix("- ‹"))
      #expect(shown.split(separator: "\n").count == 1)
      #expect(!shown.contains("AGE-SECRET"))
    }
    var shown = ""
    dump(AgeFileKey(secret: AgeSecret([65, 66, 67, 68])), to: &shown)
    #expect(!shown.contains("66"))
  }

  @Test(
    "explains why a recipient is invalid without printing the recipient",
    arguments: [
      (
        "AGE-SECRET-KEY-1QQ",
        "expected a recipient (public key), but found an identity (private key), which must stay secret"
      ),
      (
        "age-secret-key-1qq",
        "expected a recipient (public key), but found an identity (private key), which must stay secret"
      ),
      (
        "-----BEGIN OPENSSH PRIVATE KEY-----",
        "expected a recipient (public key), but found an identity (private key), which must stay secret"
      ),
      ("age1yubikey1qqqqqqq", "invalid key checksum: a character is missing or mistyped"),
      (
        "age15W4n2ru3zwejx7u00cq5pxm64fx38dwsk94l75mj5eehlsumk4sqgckt07",
        "the key mixes upper and lower case"
      ),
      (
        "age15w4n2ru3zwejx7u00cq5pxm64fx38dwsk94l75mj5eehlsumk4sqgckt08",
        "invalid key checksum: a character is missing or mistyped"
      ),
      (
        "age15w4n2ru3zwejx7u00cq5pxm64fx38dwsk94l75mj5eehlsumk4sqgckt07 ",
        "the key contains an invalid character"
      ),
      (
        "AGE15W4N2RU3ZWEJX7U00CQ5PXM64FX38DWSK94L75MJ5EEHLSUMK4SQGCKT07",
        "the value is not an age recipient"
      ),
      ("ssh-ed25519 AAAA", "the value is not an SSH public key"),
      (
        "ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTY=",
        "only ed25519 and RSA SSH keys are supported"
      ),
      ("hello", "the value is neither an age key nor an SSH key"),
      ("", "the value is neither an age key nor an SSH key"),
    ])
  func explainsInvalidRecipient(text: String, reason: String) {
    #expect(throws: AgeProblem.key(reason)) { try keys.recipient(text) }
  }

  @Test("converts ed25519 public and private keys to a matching X25519 pair")
  func convertsEd25519KeyPair() throws {
    for _ in 0..<20 {
      let key = Curve25519.Signing.PrivateKey()
      let scalar = SHA512.hash(data: key.rawRepresentation).prefix(32)
      let wanted = try Curve25519.KeyAgreement.PrivateKey(rawRepresentation: Array(scalar))
      let point = Array(key.publicKey.rawRepresentation)
      #expect(
        EdwardsPoint.x25519PublicKey(point) == Array(wanted.publicKey.rawRepresentation))
    }
    // Half of all y values, including 2, are not on the curve.
    #expect(EdwardsPoint.x25519PublicKey([2] + [UInt8](repeating: 0, count: 31)) == nil)
  }

  // Computed from the formulas of RFC 7748 and RFC 8032 with Python's integers.
  @Test(
    "converts ed25519 keys to known X25519 keys, including boundary values",
    arguments: [
      // The base point, which is u = 9.
      (
        "5866666666666666666666666666666666666666666666666666666666666666",
        "0900000000000000000000000000000000000000000000000000000000000000"
      ),
      // The base point with the sign bit.
      (
        "58666666666666666666666666666666666666666666666666666666666666e6",
        "0900000000000000000000000000000000000000000000000000000000000000"
      ),
      // y = 0.
      (
        "0000000000000000000000000000000000000000000000000000000000000000",
        "0100000000000000000000000000000000000000000000000000000000000000"
      ),
      // y = 1.
      (
        "0100000000000000000000000000000000000000000000000000000000000000",
        "0000000000000000000000000000000000000000000000000000000000000000"
      ),
      // y = 1 with the sign bit.
      (
        "0100000000000000000000000000000000000000000000000000000000000080",
        "0000000000000000000000000000000000000000000000000000000000000000"
      ),
      // y = -1.
      (
        "ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
        "0000000000000000000000000000000000000000000000000000000000000000"
      ),
      // y = p, which is not reduced.
      (
        "edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
        "0100000000000000000000000000000000000000000000000000000000000000"
      ),
      // y = p + 1.
      (
        "eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
        "0000000000000000000000000000000000000000000000000000000000000000"
      ),
      // y = p + 2, which is not on the curve.
      (
        "efffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
        nil
      ),
      // y = p + 3.
      (
        "f0ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f",
        "ebffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f"
      ),
      // y = 7, which is not on the curve.
      (
        "0700000000000000000000000000000000000000000000000000000000000000",
        nil
      ),
      // Every bit set.
      (
        "ffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff",
        "3f4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b4b"
      ),
    ] as [(String, String?)])
  func montgomeryVectors(edwards: String, montgomery: String?) {
    func bytes(_ text: String) -> [UInt8] {
      let digits = Array(text.utf8)
      return stride(from: 0, to: digits.count, by: 2).compactMap {
        UInt8(String(decoding: digits[$0...$0 + 1], as: UTF8.self), radix: 16)
      }
    }
    #expect(EdwardsPoint.x25519PublicKey(bytes(edwards)) == montgomery.map(bytes))
    #expect(EdwardsPoint.x25519PublicKey(bytes(edwards).dropLast()) == nil)
  }

  @Test("rejects public keys that are low-order curve points")
  func rejectsLowOrderPoints() throws {
    // Test the points with y = 1 and y = 0.
    for first in [UInt8(1), 0] {
      let point = [first] + [UInt8](repeating: 0, count: 31)
      let key = SSHPublicKey(
        blob: [0, 0, 0, 11] + Array("ssh-ed25519".utf8) + [0, 0, 0, 32] + point)
      let recipient = try SSHEd25519Recipient(try #require(key))
      #expect(throws: AgeProblem.self) { try recipient.wrap(AgeFileKey.random()) }
    }
    let zero = try X25519Recipient([UInt8](repeating: 0, count: 32))
    #expect(throws: AgeProblem.self) { try zero.wrap(AgeFileKey.random()) }
  }

  @Test("rejects weak RSA keys")
  func rejectsWeakRSAKey() throws {
    let blob = [0, 0, 0, 7] + Array("ssh-rsa".utf8) + [0, 0, 0, 1, 3, 0, 0, 0, 2, 200, 1]
    let key = try #require(SSHPublicKey(blob: blob))
    #expect(throws: AgeProblem.key("an RSA key of 16 bits is too weak")) {
      try keys.recipient(key.text)
    }
  }
}

@Suite("key files")
struct KeyFileTests {
  @Test("accepts a key file with multiple identities, comments, blank lines and CRLF")
  func multipleIdentities() throws {
    let (first, second) = (try identityLine("classic.txt"), try identityLine("quantum.txt"))
    let text = "# one\r\n\(first)\r\n\r\n#two\n\(second)"
    #expect(try keys.identities(in: SecretValue(text), path: "keys.txt").count == 2)
  }

  @Test("reports the line number of an invalid identity without printing the identity")
  func invalidIdentity() throws {
    let key = try identityLine("classic.txt")
    for bad in [
      " \(key)", "\(key) ", "\(key.dropLast())", key.lowercased(), " # comment", "secret",
    ] {
      let problem = try #require(throws: Diagnostic.self) {
        try keys.identities(in: SecretValue("# a\n\n\(bad)\n"), path: "keys.txt")
      }
      #expect(problem.location == SourceLocation(file: "keys.txt", line: 3, column: 1))
      #expect(!"\(problem)".contains(bad.prefix(30)))
    }
    #expect(throws: Diagnostic.self) {
      try keys.identities(in: SecretValue("# nothing\n"), path: "keys.txt")
    }
  }

  @Test("prompts for the passphrase of an encrypted key file on first use")
  func promptsOnFirstUse() throws {
    let recipient = try PassphraseRecipient(SecretValue("open sesame"), logN: 4)
    for armored in [false, true] {
      let prompt = ScriptedPrompt("sesame", "open sesame")
      let file = try AgeFile.encrypt(
        try fixture("classic.txt"), to: [recipient], armored: armored)
      let identities = try prompt.keys.identities(in: SecretValue(file), path: "keys.age")
      #expect(prompt.callCount == 0)
      #expect(identities.map(\.recipients) == [[]])
      let plain = try AgeFile.decrypt(try fixture("x25519.age"), with: identities)
      #expect(plain == (try fixture("greeting")))
      #expect(prompt.callCount == 2)
      #expect(identities[0].recipients.first?.hasPrefix("age1") == true)
      #expect(throws: Diagnostic.self) {
        try keys.identities(in: SecretValue(file), path: "keys.age")
      }
    }
  }

  private func identityLine(_ name: String) throws -> String {
    let lines = try fixtureText(name).split(separator: "\n")
    return String(try #require(lines.first { $0.hasPrefix("AGE-") }))
  }
}

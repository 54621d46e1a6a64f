import HelixModel
import Testing

@testable import HelixAge

@Suite("files written by age")
struct FixtureTests {
  private static let filesAndKeys = [
    ("x25519.age", "classic.txt"), ("armored.age", "classic.txt"), ("ed25519.age", "ed25519"),
    ("rsa.age", "rsa"), ("several.age", "classic.txt"), ("several.age", "ed25519"),
    ("several.age", "rsa"), ("hybrid.age", "quantum.txt"),
  ]

  @Test("decrypts a file with each recipient's identity", arguments: filesAndKeys)
  func decryptsWithEachIdentity(file: String, key: String) throws {
    let plain = try AgeFile.decrypt(try fixture(file), with: try keys.identities(key))
    #expect(plain == (try fixture("greeting")))
  }

  @Test("decrypts an empty file")
  func decryptsEmptyFile() throws {
    let identities = try keys.identities("classic.txt")
    #expect(try AgeFile.decrypt(try fixture("empty.age"), with: identities) == [])
  }

  @Test("decrypts a file with its passphrase")
  func decryptsWithPassphrase() throws {
    let file = try fixture("passphrase.age")
    let right = PassphraseIdentity(SecretValue("open sesame"))
    #expect(try AgeFile.decrypt(file, with: [right]) == (try fixture("greeting")))
  }

  @Test(
    "decrypts with an encrypted SSH key and prompts only once",
    arguments: ["ed25519-locked", "rsa-locked"])
  func promptsOnceForEncryptedKey(key: String) throws {
    let prompt = ScriptedPrompt("open sesame")
    let identities = try prompt.keys.identities(key)
    #expect(identities.map(\.recipients) == [[try publicKeyText(key)]])
    for _ in 0..<2 {
      let plain = try AgeFile.decrypt(try fixture("locked.age"), with: identities)
      #expect(plain == (try fixture("greeting")))
    }
    #expect(prompt.callCount == 1)
  }

  @Test("requires the .pub file for an encrypted PEM key")
  func requiresPublicKeyForPEM() throws {
    let prompt = ScriptedPrompt("open sesame")
    #expect(throws: Diagnostic.self) { try prompt.keys.identities("rsa-pem-locked") }
    let identities = try prompt.keys.identities(
      "rsa-pem-locked", publicKey: try fixtureText("rsa.pub"))
    let plain = try AgeFile.decrypt(try fixture("rsa.age"), with: identities)
    #expect(plain == (try fixture("greeting")))
  }

  @Test("does not prompt for the passphrase of an unused key")
  func skipsUnneededPrompt() throws {
    let prompt = ScriptedPrompt("open sesame")
    let locked = try prompt.keys.identities("ed25519-locked")
    #expect(throws: AgeProblem.noMatch) {
      try AgeFile.decrypt(try fixture("ed25519.age"), with: locked)
    }
    // Unencrypted keys are tried before encrypted keys, regardless of their order.
    let both = locked + (try keys.identities("classic.txt"))
    let classic = try keys.recipient(try #require(both.last?.recipients.first))
    let file = try AgeFile.encrypt(
      [1], to: [try keys.recipient(try fixtureText("ed25519-locked.pub")), classic])
    #expect(try AgeFile.decrypt(file, with: both) == [1])
    #expect(prompt.callCount == 0)
  }

  @Test("allows three attempts to enter the passphrase")
  func allowsThreeAttempts() throws {
    let prompt = ScriptedPrompt("open", "sesame", "open sesame")
    let identities = try prompt.keys.identities("ed25519-locked")
    let plain = try AgeFile.decrypt(try fixture("locked.age"), with: identities)
    #expect(plain == (try fixture("greeting")))
    #expect(prompt.callCount == 3)
  }

  @Test("an unanswered passphrase prompt fails the decryption and is not repeated")
  func failsWithoutPassphrase() throws {
    let prompt = ScriptedPrompt(nil)
    let identities = try prompt.keys.identities("ed25519-locked")
    for _ in 0..<2 {
      #expect(throws: AgeProblem.key("no passphrase was entered for the key file ed25519-locked")) {
        try AgeFile.decrypt(try fixture("locked.age"), with: identities)
      }
    }
    #expect(prompt.callCount == 1)
  }

  private func publicKeyText(_ key: String) throws -> String {
    try fixtureText("\(key).pub").split(separator: " ").prefix(2).joined(separator: " ")
  }
}

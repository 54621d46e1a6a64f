import HelixModel
import HelixSSH
import Testing

@testable import HelixAge

@Suite("age files")
struct AgeFileTests {
  static let sizes = [0, 1, 47, 48, 65_535, 65_536, 65_537, 4 * 65_536, 4 * 65_536 + 1, 1_048_576]

  @Test("round-trips plaintext in binary and armored form", arguments: sizes, [false, true])
  func roundTrip(size: Int, armored: Bool) throws {
    let (plain, pair) = (pseudorandomBytes(size), try makeKeyPair(.x25519))
    let file = try AgeFile.encrypt(plain, to: [pair.recipient], armored: armored)
    #expect(try AgeFile.decrypt(file, with: [pair.identity]) == plain)
    #expect(file.starts(with: armored ? Armor.begin : AgeHeader.versionLine))
  }

  @Test("encrypts for SSH recipients", arguments: ["ed25519", "rsa"])
  func encryptsForSSHRecipients(key: String) throws {
    let recipient = try keys.recipient(try fixtureText("\(key).pub"))
    let file = try AgeFile.encrypt([1, 2, 3], to: [recipient])
    #expect(try AgeFile.decrypt(file, with: try keys.identities(key)) == [1, 2, 3])
    #expect(throws: AgeProblem.noMatch) {
      try AgeFile.decrypt(file, with: [try makeKeyPair(.x25519).identity])
    }
  }

  @Test("encrypts for post-quantum recipients")
  func encryptsForHybridRecipients() throws {
    let (first, second) = (try makeKeyPair(.hybrid), try makeKeyPair(.hybrid))
    let file = try AgeFile.encrypt([1, 2, 3], to: [first.recipient, second.recipient])
    for identity in [first.identity, second.identity] {
      #expect(try AgeFile.decrypt(file, with: [identity]) == [1, 2, 3])
    }
    #expect(throws: AgeProblem.noMatch) {
      try AgeFile.decrypt(file, with: [try makeKeyPair(.hybrid).identity])
    }
  }

  @Test(
    "encryption fails for recipient types that cannot be combined, and for an empty recipient list")
  func rejectsIncompatibleRecipients() throws {
    let (classic, quantum) = (
      try makeKeyPair(.x25519).recipient, try makeKeyPair(.hybrid).recipient
    )
    let word = try PassphraseRecipient(SecretValue("open sesame"), logN: 1)
    let other = try PassphraseRecipient(SecretValue("open sesame"), logN: 1)
    for recipients in [
      [classic, quantum], [quantum, classic], [word, classic], [word, other], [],
    ] {
      #expect(throws: AgeProblem.self) { try AgeFile.encrypt([1], to: recipients) }
    }
  }

  @Test("encrypts with a passphrase")
  func encryptsWithPassphrase() throws {
    let recipient = try PassphraseRecipient(SecretValue("open sesame"), logN: 4)
    let file = try AgeFile.encrypt([1], to: [recipient])
    let right = PassphraseIdentity(SecretValue("open sesame"))
    #expect(try AgeFile.decrypt(file, with: [right]) == [1])
    #expect(throws: AgeProblem.noMatch) {
      try AgeFile.decrypt(file, with: [PassphraseIdentity(SecretValue("sesame"))])
    }
    #expect(throws: AgeProblem.self) { try PassphraseRecipient(SecretValue("")) }
  }

  @Test("rejects a file in which any byte is modified")
  func rejectsModifiedBytes() throws {
    let pair = try makeKeyPair(.x25519)
    let file = try AgeFile.encrypt(pseudorandomBytes(20), to: [pair.recipient])
    for index in file.indices {
      var damaged = file
      damaged[index] ^= 1
      #expect(throws: AgeProblem.self, "byte \(index)") {
        try AgeFile.decrypt(damaged, with: [pair.identity])
      }
    }
  }

  @Test("decrypting a corrupt file outputs only the chunks before the corrupt chunk")
  func outputsChunksBeforeCorruption() throws {
    let (plain, pair) = (pseudorandomBytes(40 * 65_536), try makeKeyPair(.x25519))
    var file = try AgeFile.encrypt(plain, to: [pair.recipient])
    let head = file.count - 40 * 65_552
    file[head + 33 * 65_552 + 7] ^= 1
    var (released, rest): ([UInt8], ArraySlice<UInt8>) = ([], file[...])
    #expect(throws: AgeProblem.payload("the payload failed authentication")) {
      try AgeFile.decrypt(
        from: { memory in
          let count = min(memory.count, rest.count)
          memory.copyBytes(from: rest.prefix(count))
          rest = rest.dropFirst(count)
          return count
        }, to: { released += $0 }, with: [pair.identity])
    }
    #expect(released == Array(plain[..<(33 * 65_536)]))
  }

  @Test("propagates errors from the input and output streams")
  func propagatesStreamErrors() throws {
    struct InjectedError: Error {}
    let pair = try makeKeyPair(.x25519)
    #expect(throws: InjectedError.self) {
      try AgeFile.encrypt(from: { _ in throw InjectedError() }, to: { _ in }, for: [pair.recipient])
    }
    #expect(throws: InjectedError.self) {
      try AgeFile.encrypt(
        from: { $0.count }, to: { if $0.count > 1000 { throw InjectedError() } },
        for: [pair.recipient])
    }
  }

  @Test("lists the recipient types of a file")
  func listsRecipientTypes() throws {
    let types = try AgeFile.stanzas(of: try fixture("several.age")).map(\.type)
    #expect(types == ["X25519", "ssh-ed25519", "ssh-rsa"])
  }

  private struct KeyPair {
    let recipient: any AgeRecipient
    let identity: any AgeIdentity
  }

  private func makeKeyPair(_ keyType: AgeKeyPair.KeyType) throws -> KeyPair {
    var generator = SystemRandomNumberGenerator()
    let made = try AgeKeyPair(keyType, using: &generator)
    return KeyPair(
      recipient: try keys.recipient(made.recipient),
      identity: try keys.identity(String(decoding: made.identity.reveal(), as: UTF8.self)))
  }
}

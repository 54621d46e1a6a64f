import Foundation
import HelixAge
import TestSupport
import Testing

@testable import HelixSOPS

private let folder = PublicData.sops.directory.appendingPathComponent("agekeys")

@Suite("data keys wrapped by SOPS", .needsPublicData(.sops))
struct WrappedKeysTests {
  private func fixtureText(_ name: String) throws -> String {
    try String(contentsOf: folder.appendingPathComponent(name), encoding: .utf8)
  }

  private func identity(_ name: String) throws -> any AgeIdentity {
    let lines = try fixtureText(name).split(separator: "\n")
    return try AgeKeys().identity(String(try #require(lines.first { $0.hasPrefix("AGE-") })))
  }

  @Test("unwraps a data key only with the matching identity")
  func unwrapsWithMatchingIdentity() throws {
    let recipient = try fixtureText("recipient-x25519.txt").trimmingCharacters(in: .newlines)
    let entry = SOPSMetadata.Entry.age(recipient, wrapped: try fixtureText("enc-x25519.age"))
    let opened = Keyring().unwrap(
      entry, length: 4, identities: [try identity("identity-x25519.txt")])
    #expect(opened.part == Array("data".utf8))
    #expect(opened.outcome == .opened)
    let other = Keyring().unwrap(
      entry, length: 4, identities: [try identity("identity-other.txt")])
    #expect(other.part == nil)
    #expect(other.outcome == .noIdentity)
    let long = Keyring().unwrap(
      entry, length: 32, identities: [try identity("identity-x25519.txt")])
    #expect(long.outcome == .noDataKey)
  }
}

import Foundation
import HelixAge
import TestSupport
import Testing

@testable import HelixSOPS

private let folder = PublicData.sops.directory

/// A published SOPS file and its expected result.
struct PublishedFile: Decodable, Sendable, CustomTestStringConvertible {
  let file: String
  let format: String
  let age_key: String?
  let data_key_hex: String?
  let expect: String?
  let expect_exit: Int32?
  let plain: String?
  let plain_drift: String?

  var testDescription: String { file }

  static let validFiles = read("manifest.json")
  static let invalidFiles = read("negative/manifest.json")

  private static func read(_ name: String) -> [PublishedFile] {
    guard let data = try? Data(contentsOf: folder.appendingPathComponent(name)) else { return [] }
    return (try? JSONDecoder().decode([PublishedFile].self, from: data)) ?? []
  }

  /// The expected exit status.
  var expectedStatus: Int32 {
    switch file {
    // Unlike SOPS, deliberately accept an unquoted timestamp. Other tools, and SOPS before 3.13, write it unquoted.
    case "negative/lastmodified-unquoted.yaml": 0
    default: expect_exit ?? expect.flatMap { Int32($0.dropFirst("fail:".count)) } ?? 0
    }
  }

  func sopsFormat() throws -> SOPSFormat { try #require(SOPSFormat(rawValue: format)) }

  func bytes(of name: String) throws -> [UInt8] {
    Array(try Data(contentsOf: folder.appendingPathComponent(name)))
  }

  func open() throws -> SOPSDocument {
    let encrypted = try EncryptedDocument(try bytes(of: file), format: try sopsFormat(), file: file)
    if let data_key_hex {
      let digits = Array(data_key_hex)
      var bytes = try stride(from: 0, to: digits.count, by: 2).map {
        try #require(UInt8(String(digits[$0...$0 + 1]), radix: 16))
      }
      return try SOPSDocument(encrypted, dataKey: try #require(DataKey(wiping: &bytes)))
    }
    return try SOPSDocument.open(encrypted, with: try keyring())
  }

  func keyring() throws -> Keyring {
    let lines = try String(
      contentsOf: folder.appendingPathComponent(try #require(age_key)), encoding: .utf8)
    return Keyring(
      identities: try lines.split(separator: "\n").filter { $0.hasPrefix("AGE-") }.map {
        try AgeKeys().identity(String($0))
      })
  }
}

extension SOPSText {
  /// The values and their key paths, excluding comments.
  var canonicalValues: [CanonicalValue] {
    items.filter { !$0.value.isComment }.map {
      CanonicalValue(document: $0.document, keys: $0.keys, bytes: $0.value.canonicalBytes)
    }
  }
}

extension SOPSDocument {
  var canonicalValues: [CanonicalValue] {
    values.map {
      CanonicalValue(
        document: $0.place.document, keys: $0.place.steps.keys, bytes: $0.value.canonicalBytes)
    }
  }
}

/// A value's keys and bytes.
struct CanonicalValue: Equatable {
  let document: Int
  let keys: [String]
  let bytes: [UInt8]?
}

@Suite("SOPS files published by other projects", .needsPublicData(.sops))
struct PublishedFilesTests {
  @Test(
    "decrypts or rejects each public SOPS sample file as SOPS does",
    arguments: PublishedFile.validFiles + PublishedFile.invalidFiles)
  func matchesSOPSResult(file: PublishedFile) throws {
    do {
      _ = try file.open()
      #expect(file.expectedStatus == 0)
    } catch let problem as SOPSProblem {
      #expect(problem.exitCode == file.expectedStatus, "\(problem)")
      #expect(!problem.diagnostics.isEmpty)
    }
  }

  @Test(
    "each public SOPS sample file decrypts to its expected plaintext",
    arguments: PublishedFile.validFiles)
  func matchesPublishedPlaintext(file: PublishedFile) throws {
    guard let plain = file.plain, file.plain_drift == nil, file.expectedStatus == 0 else { return }
    let expected = try SOPSText.parse(
      try file.bytes(of: plain), format: try file.sopsFormat(), file: plain)
    #expect(try file.open().canonicalValues == expected.canonicalValues)
  }

  @Test(
    "the decrypted text of each public sample file parses back to the same values",
    arguments: PublishedFile.validFiles)
  func decryptedTextRoundTrips(file: PublishedFile) throws {
    guard file.expectedStatus == 0 else { return }
    let document = try file.open()
    let plain = try SOPSText.parse(
      try document.decrypted(), format: try file.sopsFormat(), file: file.file)
    #expect(plain.metadata == nil)
    #expect(plain.canonicalValues == document.canonicalValues)
  }

  @Test("keeps all other ciphertexts when one value is edited", arguments: PublishedFile.validFiles)
  func editKeepsOtherCiphertexts(file: PublishedFile) throws {
    guard file.expectedStatus == 0, let document = Optional(try file.open()),
      document.encrypted.text.unsupportedContent.isEmpty
    else { return }
    let tools = EncryptionTools(now: Timestamp(secondsSince1970: 1_800_000_000))
    var random = SplitMixGenerator()
    #expect(try document.reencrypted(document.decrypted(), tools: tools, random: &random) == nil)
    guard
      let leaf = document.leaves.first(where: {
        $0.isEncrypted && $0.item.document == 0 && !$0.value.isComment
      })
    else { return }
    let bytes = try #require(
      try document.setting(
        leaf.item.path, to: .text(Array("canary".utf8)), tools: tools, random: &random))
    let encrypted = try EncryptedDocument(bytes, format: try file.sopsFormat(), file: file.file)
    let after = try SOPSDocument(encrypted, dataKey: document.dataKey)
    let changed = zip(document.leaves, after.leaves).filter { $0.item.value != $1.item.value }
    #expect(changed.count == 1)
    #expect(changed.first?.0.item.path == leaf.item.path)
    #expect(after.leaves.count == document.leaves.count)
  }
}

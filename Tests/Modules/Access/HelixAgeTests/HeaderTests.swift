import HelixModel
import Testing

@testable import HelixAge

/// Tests that duplicate some of the age test vectors, because the vectors are not available in every checkout.
@Suite("strict header and payload parsing")
struct HeaderTests {
  @Test("stanzas of unknown types are ignored")
  func ignoresUnknownStanzas() throws {
    for grease in ["-> joint 1 ~!@#\n\n", "-> x\n\(fullBodyLine)\n\n", "-> x25519 a\nAAAA\n"] {
      #expect(try decryptFile(try file(inserting: grease)) == plain)
    }
  }

  @Test(
    "rejects malformed stanzas",
    arguments: [
      "-> x\r\n\n", "-> x\n\r\n", "-> x \n\n", "->  x\n\n", "-> \n\n", "->\n\n", "->x\n\n",
      "> x\n\n",
      "-> x y\u{7f}\n\n", "-> x ä\n\n", "-> x\n", "-> x\nAA==\n", "-> x\nAB\n", "-> x\nA\n",
      "-> x\nAA\nAA\n", "-> x\nA A\n", "-> x\nA-\n", "\n",
      "-> x\n" + String(repeating: "A", count: 68) + "\n\n",
      "-> x\n" + String(repeating: "A", count: 64) + "\n",
      "-> scrypt \(String(repeating: "A", count: 22)) 1\n\(String(repeating: "A", count: 43))\n",
      "-> X25519\n\n", "-> X25519 AAAA\n\n", "-> X25519 \(zeroBytesBase64) a\n\(zeroBytesBase64)\n",
      "-> X25519 \(zeroBytesBase64)\nAAAA\n", "-> X25519 \(zeroBytesBase64)\n\(zeroBytesBase64)\n",
    ])
  func rejectsMalformedStanza(stanza: String) throws {
    let file = try file(inserting: stanza)
    let problem = try #require(throws: AgeProblem.self) { try decryptFile(file) }
    guard case .header = problem else {
      Issue.record("\(problem)")
      return
    }
  }

  @Test(
    "rejects a malformed MAC line",
    arguments: [
      ("--- ", "---"), ("--- ", "---  "), ("--- ", "---- "), ("\n\n--- ", "\n--- "),
    ])
  func rejectsMalformedMACLine(right: String, wrong: String) throws {
    let text =
      String(decoding: AgeHeader.versionLine, as: UTF8.self) + "-> x\n\n--- \(zeroBytesBase64)\n"
    #expect(throws: AgeProblem.noMatch) { try decryptFile(Array(text.utf8)) }
    let broken = text.replacing(right, with: wrong)
    let problem = try #require(throws: AgeProblem.self) { try decryptFile(Array(broken.utf8)) }
    #expect(problem != .noMatch)
  }

  @Test("rejects a truncated payload and trailing data")
  func rejectsWrongPayloadLength() throws {
    let size = Payload.chunkSize
    let sealed = try encryptedFile(pseudorandomBytes(2 * size))
    let head = sealed.count - 2 * Payload.encryptedChunkSize
    let first = Array(pseudorandomBytes(2 * size)[..<size])
    try expectPayloadError(sealed, cutTo: head + Payload.encryptedChunkSize, releases: first)
    try expectPayloadError(sealed, cutTo: head + Payload.encryptedChunkSize + 16, releases: first)
    try expectPayloadError(sealed, cutTo: head + Payload.encryptedChunkSize - 1, releases: [])
    try expectPayloadError(sealed, cutTo: head, releases: [])
    try expectPayloadError(
      sealed + [0], cutTo: sealed.count + 1, releases: pseudorandomBytes(2 * size))
    try expectPayloadError(
      sealed + sealed[head...], cutTo: sealed.count + 2 * Payload.encryptedChunkSize,
      releases: pseudorandomBytes(2 * size))
    let problem = try #require(throws: AgeProblem.self) {
      try decryptFile(Array(sealed[..<(head - 1)]))
    }
    #expect(problem == .header("the file is truncated before the payload"))
  }

  @Test("rejects an empty final chunk in a non-empty payload")
  func rejectsEmptyFinalChunk() throws {
    let key = AgeFileKey.random()
    let recipient = try keys.recipient(try identity().recipients[0])
    let header = AgeHeader([try recipient.wrap(key)], key: key)
    let nonce = pseudorandomBytes(16)
    let payload = Payload(key, nonce: nonce)
    let chunk = pseudorandomBytes(Payload.chunkSize)
    var file = header.bytes + nonce
    file += try chunk.withUnsafeBytes {
      try payload.seal($0, number: 0, isLast: false).dropFirst(Payload.noncePrefixSize)
    }
    file += try payload.seal(UnsafeRawBufferPointer(start: nil, count: 0), number: 1, isLast: true)
      .dropFirst(Payload.noncePrefixSize)
    try expectPayloadError(file, cutTo: file.count, releases: chunk)
  }

  private func expectPayloadError(_ file: [UInt8], cutTo count: Int, releases wanted: [UInt8])
    throws
  {
    var (released, rest): ([UInt8], ArraySlice<UInt8>) = ([], file[..<count])
    let problem = try #require(throws: AgeProblem.self) {
      try AgeFile.decrypt(
        from: { memory in
          let some = min(memory.count, rest.count)
          memory.copyBytes(from: rest.prefix(some))
          rest = rest.dropFirst(some)
          return some
        }, to: { released += $0 }, with: [identity()])
    }
    guard case .payload = problem else {
      Issue.record("\(problem)")
      return
    }
    #expect(released == wanted, "cut to \(count)")
  }

  private let plain = Array("hello".utf8)

  private func identity() throws -> any AgeIdentity { try keys.identities("classic.txt")[0] }

  private func decryptFile(_ file: [UInt8]) throws(AgeProblem) -> [UInt8] {
    guard let identity = try? identity() else { throw .key("the fixture is missing") }
    return try AgeFile.decrypt(file, with: [identity])
  }

  private func encryptedFile(_ plain: [UInt8]) throws -> [UInt8] {
    try AgeFile.encrypt(plain, to: [keys.recipient(try identity().recipients[0])])
  }

  /// Returns a file with an extra header stanza and a valid MAC.
  private func file(inserting stanza: String) throws -> [UInt8] {
    let key = AgeFileKey.random()
    let recipient = try keys.recipient(try identity().recipients[0])
    var header = AgeHeader([], key: key)
    var authenticatedBytes = AgeHeader.versionLine + Array(stanza.utf8)
    authenticatedBytes += AgeHeader([try recipient.wrap(key)], key: key).authenticatedBytes
      .dropFirst(
        AgeHeader.versionLine.count)
    (header.authenticatedBytes, header.mac) = (
      authenticatedBytes, key.headerMAC(over: authenticatedBytes)
    )
    let nonce = pseudorandomBytes(16)
    let chunk = try plain.withUnsafeBytes {
      try Payload(key, nonce: nonce).seal($0, number: 0, isLast: true)
    }
    return header.bytes + nonce + chunk.dropFirst(Payload.noncePrefixSize)
  }
}

/// The base64 encoding of 32 zero bytes.
///
/// A wrapped file key is also 32 bytes long.
private let zeroBytesBase64 = String(repeating: "A", count: 43)
private let fullBodyLine = String(repeating: "A", count: 64)

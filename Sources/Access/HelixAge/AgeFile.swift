/// Encrypts and decrypts age v1 files, in binary or ASCII-armored form.
///
/// These functions block until they are done; they use several cores for large files.
package enum AgeFile {
  /// The encoding of an age file.
  package enum Form: Hashable, Sendable {
    case binary, armored
  }

  /// Reads into the buffer and returns the byte count, or 0 at the end of the input.
  package typealias Source = (UnsafeMutableRawBufferPointer) throws -> Int
  /// Writes the entire buffer.
  package typealias Sink = (UnsafeRawBufferPointer) throws -> Void

  /// Encrypts in-memory plaintext for the given recipients.
  package static func encrypt(
    _ plaintext: [UInt8], to recipients: [any AgeRecipient], armored: Bool = false
  ) throws(AgeProblem) -> [UInt8] {
    var file: [UInt8] = []
    try withTypedError {
      try plaintext.withUnsafeBytes { bytes in
        try encrypt(
          BufferedReader(over: bytes), size: bytes.count, to: { file += $0 }, for: recipients,
          armored: armored)
      }
    }
    return file
  }

  /// Decrypts an in-memory file.
  package static func decrypt(
    _ file: [UInt8], with identities: [any AgeIdentity], form: Form? = nil
  ) throws(AgeProblem) -> [UInt8] {
    var plaintext: [UInt8] = []
    // Reserve capacity first, because reallocation would leave copies of the plaintext in memory.
    plaintext.reserveCapacity(file.count)
    try withTypedError {
      try file.withUnsafeBytes { bytes in
        try decrypt(
          BufferedReader(over: bytes), size: bytes.count, to: { plaintext += $0 }, with: identities,
          form: form)
      }
    }
    return plaintext
  }

  /// Encrypts a stream for several recipients, in constant memory.
  ///
  /// - Throws: an `AgeProblem`, or an error from the source or sink.
  package static func encrypt(
    from source: @escaping Source, to sink: @escaping Sink, for recipients: [any AgeRecipient],
    armored: Bool = false
  ) throws {
    try encrypt(BufferedReader(source), size: nil, to: sink, for: recipients, armored: armored)
  }

  /// Decrypts a stream in constant memory, passing only authenticated plaintext to the sink.
  ///
  /// If a chunk is corrupt, the sink receives all earlier chunks before the error is thrown.
  ///
  /// - Throws: an `AgeProblem`, or an error from the source or sink.
  package static func decrypt(
    from source: @escaping Source, to sink: @escaping Sink, with identities: [any AgeIdentity],
    form: Form? = nil
  ) throws {
    try decrypt(BufferedReader(source), size: nil, to: sink, with: identities, form: form)
  }

  /// Returns the header stanzas of an in-memory file.
  ///
  /// The stanzas identify the recipient types.
  package static func stanzas(of file: [UInt8]) throws(AgeProblem) -> [AgeStanza] {
    var stanzas: [AgeStanza] = []
    try withTypedError {
      try file.withUnsafeBytes { bytes in
        stanzas = try AgeHeader(binaryReader(of: BufferedReader(over: bytes), nil)).stanzas
      }
    }
    return stanzas
  }

  /// Runs `body` and narrows its error type to `AgeProblem`.
  private static func withTypedError(_ body: () throws -> Void) throws(AgeProblem) {
    do {
      try body()
    } catch let problem as AgeProblem {
      throw problem
    } catch {
      // This is unreachable. Other errors come only from the ciphers, and only if a length or key is invalid.
      throw .payload("\(error)")
    }
  }
}

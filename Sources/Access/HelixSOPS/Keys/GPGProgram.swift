import HelixSystem

/// Runs the local `gpg` with its keyring and agent.
package struct GPGProgram: Sendable {
  /// The maximum size of the input and output of `gpg`.
  ///
  /// The limit is far larger than any wrapped data key, and still fits in a pipe buffer.
  private static let maxLength = 65_536

  private let program: String
  private let environment: [String: String]

  /// - Parameter environment: The environment for `gpg`. As in SOPS, `SOPS_GPG_EXEC` overrides the program. `GNUPGHOME`
  ///   overrides the key directory.
  package init(environment: [String: String]) {
    let customProgram = environment["SOPS_GPG_EXEC"] ?? ""
    program = customProgram.isEmpty ? "gpg" : customProgram
    self.environment = environment
  }

  /// Encrypts `bytes` for a key and returns an armored message without a trailing newline.
  package func encrypt(
    _ bytes: [UInt8], for fingerprint: String
  ) throws(PGPProblem) -> String {
    let digits = fingerprint.filter { !$0.isWhitespace }
    // Allow a trailing "!", which makes gpg use exactly this subkey.
    let bare = digits.hasSuffix("!") ? digits.dropLast() : digits[...]
    guard (16...64).contains(bare.count), bare.allSatisfy(\.isHexDigit) else {
      throw .notFingerprint(fingerprint)
    }
    // Keys listed in the creation rule are trusted, so skip the web of trust.
    let message = try run(
      [
        "--batch", "--yes", "--no-default-recipient", "--no-encrypt-to", "--trust-model", "always",
        "--armor", "--recipient", digits, "--encrypt",
      ], bytes)
    var text = String(decoding: message, as: UTF8.self)
    while text.last?.isWhitespace == true { text.removeLast() }
    return text
  }

  /// Decrypts an armored message with any available secret key.
  package func decrypt(_ message: String) throws(PGPProblem) -> [UInt8] {
    try run(["--batch", "--quiet", "--decrypt"], Array(message.utf8))
  }

  private func run(_ arguments: [String], _ input: [UInt8]) throws(PGPProblem) -> [UInt8] {
    guard input.count <= Self.maxLength else { throw .tooLong }
    let lines = environment.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
    let command = Program(
      [program] + arguments, environment: lines, input: .bytes(input), outputLimit: Self.maxLength)
    guard var result = try? command.run() else { throw .cannotStart(program: program) }
    guard result.status == 0 else {
      result.output.wipe()
      let errorLines = String(decoding: result.errors, as: UTF8.self).split(separator: "\n")
      throw .failed(status: result.status, lastLines: errorLines.suffix(4).map(String.init))
    }
    return result.output
  }
}

/// An error from running `gpg`.
package enum PGPProblem: Error, Hashable, Sendable {
  /// The program is not installed or cannot be started.
  case cannotStart(program: String)
  /// The program failed.
  ///
  /// `lastLines` is the end of its stderr, which may contain key IDs but never key material.
  case failed(status: Int, lastLines: [String])
  /// The key identifier is not a fingerprint.
  ///
  /// Other identifiers are rejected because they are ambiguous.
  case notFingerprint(String)
  /// The message is too long to be a wrapped data key.
  case tooLong
}

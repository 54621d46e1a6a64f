import HelixModel

/// Wraps a script so that its output can be verified.
///
/// A background job of the login shell can write into a command's output at any time.
struct VerifiedScript: Sendable {
  /// The maximum size of the script's output, which leaves room for the checksum and for other output.
  static let limit: Int = CommandOutput.limit - 65536

  private let seal: String = "helix-" + RemoteScript.freshNonce()

  /// Returns the text that `sh -s` reads instead of `script`.
  ///
  /// The first line is empty, because a start-up file may consume it. The output may contain secrets, so the
  /// variable that collects it must not be exported, as it would be with `SHELLOPTS=allexport`.
  func text(running script: [UInt8]) -> [UInt8] {
    let runner: String = renderScript(.verifiedOutput(seal: seal, limit: Self.limit))
    return Array("\nset +ae; unset helix_sealed\nhelix_script() { :\n".utf8) + script
      + Array("\n}\n\(runner)\n".utf8)
  }

  /// Returns the status and output of the script, given those of the wrapper.
  ///
  /// - Throws: `damagedOutput` if the output differs from what the script printed.
  func output(status: Int, output: [UInt8], errors: OutputCollector) throws(SSHError)
    -> CommandOutput
  {
    guard let begin = output.lastRange(of: Array("\(seal) begin".utf8)) else {
      // The shell failed before it ran the script, and its errors explain why.
      guard status != 0 else { throw .damagedOutput }
      return CommandOutput(status: status, errors: errors.text, isTruncated: errors.isTruncated)
    }
    guard let end = output.lastRange(of: Array("\(seal) end".utf8)),
      begin.upperBound < end.lowerBound
    else { throw .damagedOutput }
    let sealed: [UInt8] = Array(output[begin.upperBound..<end.lowerBound])
    let trailer: String = String(decoding: output[end.upperBound...], as: UTF8.self)
    guard
      trailer.contains(sha256(of: sealed)) || trailer.contains("\(seal) length \(sealed.count).")
    else { throw .damagedOutput }

    let ending: Range<Int>? = sealed.lastRange(of: Array("\(seal) status ".utf8))
    let own: Int? = ending.flatMap {
      Int(String(decoding: sealed[$0.upperBound...].dropLast(), as: UTF8.self))
    }
    let text: ArraySlice<UInt8> = sealed[..<(ending?.lowerBound ?? sealed.count - 1)]
    return CommandOutput(
      status: own ?? Self.brokenPipeStatus, output: String(decoding: text, as: UTF8.self),
      errors: errors.text, isTruncated: own == nil || errors.isTruncated)
  }

  /// The status of a script that was stopped at the limit.
  private static let brokenPipeStatus: Int = 141
}

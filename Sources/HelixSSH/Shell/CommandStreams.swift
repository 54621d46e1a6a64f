import HelixModel
import HelixSystem

/// The output of a command so far, and the input that it may get now.
///
/// sudo reads its password from the command's own input, so nothing of the input may be written
/// before it is clear which of the two is being read.
struct CommandStreams: Sendable {
  let script: RemoteScript
  var output: OutputCollector
  var errors: OutputCollector
  private var promptsAnswered = 0

  /// Of each stream, `outputLimit` bytes are kept.
  init(_ script: RemoteScript, outputLimit: Int) {
    self.script = script
    output = OutputCollector(marker: script.marker, limit: outputLimit)
    errors = OutputCollector(marker: script.marker, limit: outputLimit)
  }

  /// The remote process, once it has announced itself.
  var process: Int? { output.announcement.flatMap { Int($0) } }

  /// Nobody on the far side takes the input for a password any more.
  var mayWriteInput: Bool { script.escalation?.mayPrompt != true || output.announcement != nil }

  /// The password and a line's end, once for the first prompt.
  mutating func takePassword() -> [UInt8]? {
    guard let password = script.escalation?.password, promptsAnswered < min(answers, prompts) else {
      return nil
    }
    promptsAnswered += 1
    return password.reveal() + [UInt8(ascii: "\n")]
  }

  /// Whether sudo printed a prompt that gets no answer, because the password was wrong or is withheld.
  var isPromptUnanswered: Bool { prompts > answers }

  private var answers: Int { script.escalation?.answers ?? 0 }

  /// What is left behind when the channel has closed with a status.
  ///
  /// A channel that closes without one looks to libssh2 like success: only the command's own last
  /// line, with its status, proves that it came to its end.
  ///
  /// - Throws: `missingExitStatus` for a success without that line.
  func result(status: Int) throws(SSHError) -> RemoteResult {
    var errors = errors
    if let own = errors.removeLine(script.ending).flatMap({ Int($0) }) {
      return RemoteResult(status: own, output: output, errors: errors, script: script)
    }
    let isCertain = status != 0 || errors.isTruncated || output.announcement == nil
    guard isCertain else { throw .missingExitStatus }
    return RemoteResult(status: status, output: output, errors: errors, script: script)
  }

  /// What must be written is known to be nothing more than what was.
  private var prompts: Int {
    output.announcement == nil ? errors.count(ofNoise: script.prompt) : 0
  }
}

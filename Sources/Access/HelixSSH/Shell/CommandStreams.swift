import HelixModel
import HelixSystem

/// Collects a command's output and decides when its input can be written.
///
/// sudo reads its password from the command's stdin, so input is withheld until the command itself has started.
struct CommandStreams: Sendable {
  let script: RemoteScript
  var output: OutputCollector
  var errors: OutputCollector
  private var promptsAnswered = 0

  /// Creates collectors that keep at most `outputLimit` bytes of each stream.
  init(_ script: RemoteScript, outputLimit: Int) {
    self.script = script
    output = OutputCollector(marker: script.marker, limit: outputLimit)
    errors = OutputCollector(marker: script.marker, limit: outputLimit)
  }

  /// The remote PID, or nil until the start marker is received.
  var remotePID: Int? { output.markerPayload.flatMap { Int($0) } }

  /// Whether input can be written without sudo reading it as a password.
  var mayWriteInput: Bool { script.escalation?.mayPrompt != true || output.markerPayload != nil }

  /// Returns the password and a newline if sudo is waiting at its first prompt, and nil otherwise.
  mutating func takePassword() -> [UInt8]? {
    guard let password = script.escalation?.password,
      promptsAnswered < min(maximumAnswerCount, promptCount)
    else {
      return nil
    }
    promptsAnswered += 1
    return password.reveal() + [UInt8(ascii: "\n")]
  }

  /// Whether sudo is waiting at a prompt that will not be answered.
  ///
  /// This happens if the password was wrong or is being withheld.
  var isPromptUnanswered: Bool { promptCount > maximumAnswerCount }

  private var maximumAnswerCount: Int { script.escalation?.promptsToAnswer ?? 0 }

  /// Returns the command's result after the channel has closed.
  ///
  /// libssh2 reports success if a channel closes without an exit status, so only the script's final status line
  /// proves that the command finished.
  ///
  /// - Throws: `missingExitStatus` if libssh2 reports success but the status line is missing.
  func result(status: Int) throws(SSHError) -> RemoteResult {
    var errors = errors
    if let own = errors.removeLine(script.endMarker).flatMap({ Int($0) }) {
      return RemoteResult(status: own, output: output, errors: errors, script: script)
    }
    let isCertain = status != 0 || errors.isTruncated || output.markerPayload == nil
    guard isCertain else { throw .missingExitStatus }
    return RemoteResult(status: status, output: output, errors: errors, script: script)
  }

  /// The number of password prompts received, or zero once the command has started.
  private var promptCount: Int {
    output.markerPayload == nil ? errors.count(inPreamble: script.prompt) : 0
  }
}

extension CommandStreams {
  var outputSoFar: CommandOutput {
    CommandOutput(
      status: 0, output: output.text, errors: errors.text,
      isTruncated: output.isTruncated || errors.isTruncated)
  }
}

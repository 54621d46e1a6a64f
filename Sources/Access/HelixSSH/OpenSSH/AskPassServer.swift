import Glibc
import HelixModel

/// Answers an `ssh` master's prompts for key passphrases and hardware key PINs.
///
/// ssh runs an askpass script that exchanges prompts and answers over two named pipes, so that no secret appears in a
/// file, argument or environment variable. Confined to the session's actor.
final class AskPassServer {
  /// The size limit of the prompt buffer, which is larger than any ssh prompt.
  private static let promptSizeLimit = 4096

  private let prompter: any Prompter
  private let promptPipe: Int32
  private let answerPipe: Int32
  private var unreadBytes: [UInt8] = []

  /// The program that ssh runs for each prompt.
  static let script = renderScript(.sshAskpass)

  /// Opens the named pipes in a directory; returns nil on failure.
  init?(_ folder: PrivateFolder, _ prompter: any Prompter) {
    self.prompter = prompter
    // Open both ends of each pipe, so that opening, reading and writing never wait for the script.
    let flags = O_RDWR | O_NONBLOCK | O_CLOEXEC
    promptPipe = open(folder.promptPipePath, flags)
    answerPipe = open(folder.answerPipePath, flags)
    guard promptPipe >= 0, answerPipe >= 0 else {
      close()
      return nil
    }
  }

  /// The descriptor to watch for new prompts.
  var descriptor: Int32 { promptPipe }

  /// Reads and returns the complete prompts received so far.
  func readPrompts() -> [String] {
    var buffer = [UInt8](repeating: 0, count: 4096)
    while true {
      let count = read(promptPipe, &buffer, buffer.count)
      guard count > 0 else { break }
      unreadBytes += buffer[..<count]
    }
    var lines: [String] = []
    while let end = unreadBytes.firstIndex(of: UInt8(ascii: "\n")) {
      lines.append(printable(unreadBytes[..<end]))
      unreadBytes.removeFirst(end + 1)
    }
    if unreadBytes.count > Self.promptSizeLimit { unreadBytes = [] }
    return lines
  }

  /// Prompts the user and sends the answer to the script.
  func ask(_ question: String) async {
    let reply: [UInt8]
    do throws(PromptFailure) {
      reply = [UInt8(ascii: "+")] + (try await prompter.ask(question)).reveal()
    } catch {
      reply = [UInt8(ascii: "-")]
    }
    // Discard an unread answer, so that it is not used for a different prompt.
    var stale = [UInt8](repeating: 0, count: 4096)
    while read(answerPipe, &stale, stale.count) > 0 {}
    let line = reply + [UInt8(ascii: "\n")]
    _ = write(answerPipe, line, line.count)
  }

  func close() {
    for descriptor in [promptPipe, answerPipe] where descriptor >= 0 { Glibc.close(descriptor) }
  }
}

import Glibc
import HelixModel
import HelixSystem

/// Selects and runs an `SSH_ASKPASS` program, following OpenSSH's rules.
struct AskPass: Sendable {
  private static let defaultProgram = "/usr/bin/ssh-askpass"
  private static let answerLimit = 1024

  private let configuredProgram: String?
  private let hasDisplay: Bool
  /// The lowercased value of `SSH_ASKPASS_REQUIRE`; empty if it is unset.
  private let requirement: String

  /// - Parameter variable: Returns an environment variable, or nil if it is unset or empty.
  init(_ variable: (String) -> String? = LocalUser.variable(_:)) {
    configuredProgram = variable("SSH_ASKPASS")
    hasDisplay = variable("DISPLAY") != nil || variable("WAYLAND_DISPLAY") != nil
    requirement = variable("SSH_ASKPASS_REQUIRE")?.lowercased() ?? ""
  }

  /// Returns the askpass program, or nil to prompt on the terminal.
  func program(hasTerminal: Bool) -> String? {
    let isWanted =
      switch requirement {
      case "never": false
      case "force": true
      case "prefer": hasDisplay
      default: hasDisplay && !hasTerminal
      }
    guard isWanted else { return nil }
    if let configuredProgram { return configuredProgram }
    return access(Self.defaultProgram, X_OK) == 0 ? Self.defaultProgram : nil
  }

  /// Runs the program with a prompt and returns the first line of its output.
  static func run(
    _ program: String, _ question: String, _ stop: CancellationSignal
  ) -> Result<SecretValue, PromptFailure> {
    guard let pipe = try? LocalPipe() else { return .failure(.unavailable) }
    defer { close(pipe.read) }
    let start = ProcessLauncher(
      program: program, arguments: [program, question],
      environment: ChildProcess.currentEnvironment(),
      streams: [.nothing, .descriptor(pipe.write), .inherited], hasOwnSession: false)
    let child = try? start.run()
    close(pipe.write)
    guard let child else { return .failure(.unavailable) }
    let line = readLine(from: pipe.read, stop)
    if line == nil { kill(child, SIGTERM) }
    var status: Int32 = 0
    while waitpid(child, &status, 0) < 0, errno == EINTR {}
    guard let line, status == 0 else { return .failure(.declined) }
    return .success(SecretValue(line))
  }

  /// Reads the first line of the program's output; returns nil if cancelled.
  private static func readLine(from descriptor: Int32, _ stop: CancellationSignal) -> [UInt8]? {
    var output: [UInt8] = []
    while output.count < answerLimit {
      guard stop.waitReadable(descriptor) else { return nil }
      var chunk = [UInt8](repeating: 0, count: answerLimit)
      let count = read(descriptor, &chunk, chunk.count)
      guard count > 0 else { break }
      output += chunk.prefix(count)
    }
    return Array(output.prefix { $0 != UInt8(ascii: "\n") && $0 != UInt8(ascii: "\r") })
  }
}

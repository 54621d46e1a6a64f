import ArgumentParser
import Glibc
import HelixApp
import HelixModel
import HelixRun

/// Runs a command on many hosts.
struct ExecCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "exec", abstract: "Run a command on all hosts that match a pattern.",
    discussion: """
      The arguments after -- are joined with spaces and run by sh on each host, whatever the \
      login shell is. The command runs at most once per host, as the login user unless you pass \
      --become.

      Each output line is prefixed with its host name, and control characters are escaped. The \
      command's stderr goes to stderr. Ctrl-C stops the command on hosts where it is still \
      running.

      Exits with the highest exit status of any host. A timeout counts as 124, and an unreachable \
      host or an unknown result as 255. Exits with 64 for invalid input, and with 130 if \
      interrupted.

      Examples:
        helix-infra exec all -- uptime
        helix-infra exec agent --become -- systemctl is-active k3s-agent
      """)

  @Argument(
    help: "Ansible host pattern that selects the hosts.", completion: HostCompletion.patterns)
  var pattern: String

  @Argument(parsing: .postTerminator, help: "Command to run, after --.")
  var command: [String] = []

  @Flag(
    name: .shortAndLong,
    help: "Run the command as root, or as ansible_become_user if the inventory sets it.")
  var become = false

  @Option(
    help: ArgumentHelp(
      "Run the command as this user; implies --become.", valueName: "user"))
  var becomeUser: String?

  @Option(
    help: ArgumentHelp(
      "Timeout per host, in seconds or as a duration such as 5m.", valueName: "seconds"))
  var timeout = "3600"

  private var timeoutSeconds: Int { Int(timeout) ?? DurationSyntax.standard.seconds(timeout) ?? 0 }

  @Flag(
    help: "Send standard input (up to 16 MiB) to every host. By default the command gets no input.")
  var stdin = false

  @Flag(help: "Print one line of JSON per host; see `helix-infra schema exec`.")
  var json = false

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var parallelism: ParallelismOptions
  @OptionGroup var common: CommonOptions

  func validate() throws {
    guard command.contains(where: { !$0.allSatisfy(\.isWhitespace) }) else {
      throw ValidationError(
        "missing command; specify it after --, for example: helix-infra exec all -- uptime")
    }
    guard (1...1_000_000).contains(timeoutSeconds) else {
      throw ValidationError("--timeout must be between 1 and 1000000 seconds, such as 90 or 5m")
    }
  }

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let selection = try HostSelection.read(pattern, in: try inventory.read())
      console.report(selection.inventory.warnings)
      if let cluster = selection.inventory.cluster {
        console.note("Cluster: \(cluster.name.value)\n")
      }
      let connections = try await HostConnections(
        selection.inventory, only: Set(selection.names), connection.settings())
      let input: CommandInput = stdin ? .secret(try StandardInput.read()) : .nothing
      let commands = selection.names.map { name in
        (host: name, command: remoteCommand(for: selection.inventory.host(name), input))
      }
      let tally = await execute(commands, connections, console)
      await connections.close()
      guard tally.status == 0 else { throw ExitCode(tally.status) }
    }
  }

  private func remoteCommand(for host: Host?, _ input: CommandInput) -> Command {
    Command(
      command.joined(separator: " "), input: input, become: user(on: host), effect: .change,
      timeout: .seconds(timeoutSeconds))
  }

  /// Returns the user that runs the command.
  ///
  /// Only the command's flags enable privilege escalation; `ansible_become` in the inventory is for playbooks.
  private func user(on host: Host?) -> Become {
    if let becomeUser { return becomeUser == "root" ? .root : .user(becomeUser) }
    guard become else { return .never }
    guard case .user(let name)? = host?.connection.become else { return .root }
    return .user(name)
  }

  private func execute(
    _ commands: [(host: HostName, command: Command)], _ connections: HostConnections,
    _ console: Console
  ) async -> ExecTally {
    let text = ExecText(hosts: commands.map(\.host), output: console.output, errors: console.errors)
    var tally = ExecTally(hosts: commands.count)
    let clock = SystemClock()
    let stop = StopRequest()
    let signals = StopSignals(stop)
    await ParallelExec(
      shells: connections.shells, parallelism: parallelism.parallelism, clock: clock
    )
    .run(commands, stop: stop) { result in
      var answer: ParallelExec.Answer = result
      if var output = result.partialOutput {
        // The host is reachable, and timeout(1) exits with the same status.
        output.status = 124
        answer.outcome = .ended(output)
      }
      tally.count(answer)
      if json {
        if let line = try? ExecLine(answer).jsonLine(console.commands) { console.writeOutput(line) }
      } else if case .ended(let output) = answer.outcome {
        console.writeOutput(text.output(output, of: answer.host))
        console.note(text.errors(output, of: answer.host))
      }
      if case .unreachable(let diagnostic) = result.outcome { console.report([diagnostic]) }
    }
    signals.end()
    console.note(text.summary(tally, seconds: clock.now.seconds))
    return tally
  }
}

/// Standard input that a command passes on to hosts.
enum StandardInput {
  /// The maximum size in bytes; the input stays in memory until every host has received it.
  static let limit = 16 * 1024 * 1024

  /// Reads stdin to the end, and treats the content as a secret.
  ///
  /// - Throws: a `Diagnostic` if stdin cannot be read or exceeds the limit.
  static func read() throws(Diagnostic) -> SecretValue {
    var bytes: [UInt8] = []
    var chunk = [UInt8](repeating: 0, count: 64 * 1024)
    while true {
      let count = Glibc.read(STDIN_FILENO, &chunk, chunk.count)
      if count < 0, errno == EINTR { continue }
      guard count >= 0 else {
        throw Diagnostic(
          "cannot read standard input", reason: String(cString: strerror(errno)),
          remedy: "remove --stdin, or redirect a file or pipe to standard input")
      }
      guard count > 0 else { return SecretValue(bytes) }
      bytes += chunk[..<count]
      guard bytes.count <= limit else {
        throw Diagnostic(
          "standard input is larger than \(limit >> 20) MiB",
          reason: "the input is held in memory until every host has received it",
          remedy: "copy the file to the hosts another way, such as with scp")
      }
    }
  }
}

/// One line of `exec --json`, with the result for one host.
struct ExecLine: Encodable {
  private let answer: ParallelExec.Answer

  init(_ answer: ParallelExec.Answer) { self.answer = answer }

  private enum Key: String, CodingKey {
    case host, seconds, status, stdout, stderr, truncated, unreachable
  }

  func encode(to encoder: any Encoder) throws {
    var container = encoder.container(keyedBy: Key.self)
    try container.encode(answer.host.rawValue, forKey: .host)
    try container.encode(answer.seconds, forKey: .seconds)
    switch answer.outcome {
    case .ended(let output):
      try container.encode(output.status, forKey: .status)
      try container.encode(output.output, forKey: .stdout)
      try container.encode(output.errors, forKey: .stderr)
      try container.encode(output.isTruncated, forKey: .truncated)
    case .unreachable(let diagnostic): try container.encode(diagnostic, forKey: .unreachable)
    }
  }
}

/// The number of hosts with each outcome of `exec`.
struct ExecTally: Equatable {
  private(set) var hosts: Int
  private(set) var succeededCount = 0
  private(set) var failedCount = 0
  private(set) var unreachableCount = 0
  private var highestStatus = 0

  init(hosts: Int) { self.hosts = hosts }

  mutating func count(_ answer: ParallelExec.Answer) {
    switch answer.outcome {
    case .ended(let output) where output.status == 0: succeededCount += 1
    case .ended(let output):
      failedCount += 1
      highestStatus = max(highestStatus, output.status)
    case .unreachable:
      unreachableCount += 1
      highestStatus = Self.unreachableStatus
    }
  }

  /// The number of hosts on which the command was interrupted or not started.
  var interruptedCount: Int { hosts - succeededCount - failedCount - unreachableCount }

  /// The exit status of `exec`.
  var status: Int32 {
    interruptedCount > 0
      ? ExitStatus.interrupted.rawValue : Int32(min(highestStatus, Self.unreachableStatus))
  }

  /// The exit status for an unreachable host, which matches the status used by ssh.
  private static let unreachableStatus = 255
}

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

      Exit status: the highest exit status of any host; 255 if a host is unreachable or its \
      result is unknown; 64 for invalid input; 130 if interrupted.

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
      "Timeout per host, in seconds.", valueName: "seconds"))
  var timeout = 3600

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
    guard (1...1_000_000).contains(timeout) else {
      throw ValidationError("--timeout must be between 1 and 1000000 seconds")
    }
  }

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let selection = try HostSelection.read(pattern, in: try inventory.read())
      console.report(selection.inventory.warnings)
      let connections = try await HostConnections(
        selection.inventory, only: Set(selection.names), connection.settings())
      let input: CommandInput = stdin ? .secret(try StandardInput.read()) : .nothing
      let orders = selection.names.map { name in
        (host: name, command: order(for: selection.inventory.host(name), input))
      }
      let tally = await carryOut(orders, connections, console)
      await connections.close()
      guard tally.status == 0 else { throw ExitCode(tally.status) }
    }
  }

  private func order(for host: Host?, _ input: CommandInput) -> Command {
    Command(
      command.joined(separator: " "), input: input, become: user(on: host), effect: .change,
      timeout: .seconds(timeout))
  }

  /// An `ansible_become` in the inventory is for playbooks: what is typed by hand becomes another
  /// user only when it says so itself.
  private func user(on host: Host?) -> Become {
    if let becomeUser { return becomeUser == "root" ? .root : .user(becomeUser) }
    guard become else { return .never }
    guard case .user(let name)? = host?.connection.become else { return .root }
    return .user(name)
  }

  private func carryOut(
    _ orders: [(host: HostName, command: Command)], _ connections: HostConnections,
    _ console: Console
  ) async -> ExecTally {
    let text = ExecText(hosts: orders.map(\.host), output: console.output, errors: console.errors)
    var tally = ExecTally(hosts: orders.count)
    let clock = SystemClock()
    let stop = StopRequest()
    let signals = StopSignals(stop)
    await ParallelExec(
      shells: connections.shells, parallelism: parallelism.parallelism, clock: clock
    )
    .run(orders, stop: stop) { answer in
      tally.count(answer)
      if json {
        if let line = try? ExecLine(answer).jsonLine() { console.answer(line) }
      } else if case .ended(let output) = answer.outcome {
        console.answer(text.output(output, of: answer.host))
        console.note(text.errors(output, of: answer.host))
      }
      if case .unreachable(let diagnostic) = answer.outcome { console.report([diagnostic]) }
    }
    signals.end()
    console.note(text.summary(tally, seconds: clock.now.seconds))
    return tally
  }
}

/// Standard input that a command passes on to hosts.
enum StandardInput {
  /// It stays in memory until the last host has it.
  static let limit = 16 * 1024 * 1024

  /// Reads all of it; it may hold a secret.
  ///
  /// - Throws: a `Diagnostic` when it cannot be read or is larger than the limit.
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

/// One host's answer to `exec --json`, a line of JSON.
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

/// How an exec went on all hosts together.
struct ExecTally: Equatable {
  private(set) var hosts: Int
  private(set) var done = 0
  private(set) var failed = 0
  private(set) var unreachable = 0
  private var highest = 0

  /// A tally of so many hosts, none of which has answered yet.
  init(hosts: Int) { self.hosts = hosts }

  mutating func count(_ answer: ParallelExec.Answer) {
    switch answer.outcome {
    case .ended(let output) where output.status == 0: done += 1
    case .ended(let output):
      failed += 1
      highest = max(highest, output.status)
    case .unreachable:
      unreachable += 1
      highest = Self.unreachableStatus
    }
  }

  /// Hosts that were interrupted or not started.
  var interrupted: Int { hosts - done - failed - unreachable }

  /// What the process says to its caller.
  var status: Int32 {
    interrupted > 0
      ? ExitStatus.interrupted.rawValue : Int32(min(highest, Self.unreachableStatus))
  }

  /// As ssh has it.
  private static let unreachableStatus = 255
}

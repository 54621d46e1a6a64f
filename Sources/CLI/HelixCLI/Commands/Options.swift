import ArgumentParser
import FoundationEssentials
import Glibc
import HelixApp
import HelixInventory
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec

/// The values of `--color`.
enum ColourChoice: String, ExpressibleByArgument, CaseIterable {
  case auto, always, never
}

/// The options of every command.
struct CommonOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "When to use color. With auto, setting NO_COLOR disables it.", valueName: "when"))
  var color: ColourChoice = .auto

  /// Returns the style for an output stream; `auto` uses colours only on a terminal.
  func style(for descriptor: Int32) -> Style {
    switch color {
    case .always: .coloured
    case .never: .plain
    case .auto:
      environment["NO_COLOR", default: ""].isEmpty && environment["TERM"] != "dumb"
        && isatty(descriptor) == 1 ? .coloured : .plain
    }
  }

  private var environment: [String: String] { ProcessInfo.processInfo.environment }
}

/// The options for reading the inventory.
struct InventoryOptions: ParsableArguments {
  @Option(
    name: [.customShort("i"), .customLong("inventory")],
    help: Self.help, completion: .file())
  var path: String?

  @Option(
    name: [.customShort("e"), .long],
    help: ArgumentHelp(
      "Overriding variables: key=value, JSON or @FILE; repeatable.", valueName: "vars"))
  var extraVars: [String] = []

  @OptionGroup(title: HelpSections.vault) var vault: VaultOptions

  static var help: ArgumentHelp {
    ArgumentHelp(
      """
      Inventory directory or hosts file. The default is inventory/. If that directory has no \
      cluster.yaml, ANSIBLE_INVENTORY and ansible.cfg take precedence.
      """, valueName: "path")
  }

  var selection: InventorySelection { InventorySelection(path) }

  /// Reads the inventory.
  ///
  /// Commands that do not connect to hosts set `skipsDecryption`, so that they need no vault password.
  func read(skipsDecryption: Bool = false) throws(Diagnostics) -> Inventory {
    let selection = selection
    var inventory = try Project.inventory(
      selection.source, extraVariables: extraVars,
      vault: vault.vault(skipsDecryption: skipsDecryption))
    inventory.warnings = selection.warnings + inventory.warnings
    return inventory
  }
}

/// The options of commands that create a plan.
struct PlanOptions: ParsableArguments {
  @OptionGroup var project: ProjectOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  /// Reads the playbooks, and prepares the connections to their hosts.
  func context(playbooks: [String], newCluster: Bool? = nil, events: any EventSink) async throws
    -> CommandContext
  {
    var request = project.request(playbooks: playbooks)
    request.newCluster = newCluster
    let loaded = try Project.load(request, catalogue: .all, vault: project.inventory.vault.vault())
    return try await CommandContext(
      loaded, connection.settings(), secretsDirectory: secrets.secrets, events: events)
  }
}

/// The options that select a plan's format and level of detail.
struct PlanDetailOptions: ParsableArguments {
  @Flag(
    name: .shortAndLong,
    help: "Show every host in full, with steps, generated files and unchanged resources.")
  var verbose = false

  @Flag(
    help: "Show only what is created, replaced, deleted, restarted or deferred.")
  var summary = false

  @Flag(help: "Print the plan as Markdown for a pull request comment, with details collapsed.")
  var markdown = false

  func validate() throws {
    guard [verbose, summary, markdown].count(where: \.self) < 2 else {
      throw ValidationError("--verbose, --summary and --markdown are mutually exclusive")
    }
  }

  /// Renders a plan as text or Markdown.
  ///
  /// `errors` are printed to stderr after the plan. If stdout has the same destination as stderr, the text refers to
  /// them instead of repeating them.
  func text(
    of plan: Plan, hostCount: Int, style: Style, parallelism: Int = ParallelismOptions.standard,
    errors: [Diagnostic] = []
  ) -> String {
    let estimate = plan.refusals.isEmpty ? RunEstimate(plan, parallelism: parallelism) : nil
    guard !markdown else {
      return PlanMarkdown(style: .plain(style.commands)).render(
        plan, hostCount: hostCount, estimate: estimate)
    }
    var text = PlanText(style: style, detail: verbose ? .steps : summary ? .summary : .changes)
    if outputStreamsAreShared() {
      text.errorsAbove = Set(plan.notes.unreachableHosts.values)
      text.errorsBelow = Set(errors)
    }
    return text.render(plan, hostCount: hostCount, estimate: estimate)
  }
}

/// The options for SSH connections.
struct ConnectionOptions: ParsableArguments {
  @Flag(
    help: "Add the keys of unknown hosts to known_hosts. Changed keys are still refused.")
  var acceptNewHostKeys = false

  @Flag(
    name: [.customShort("k"), .long],
    help: "Prompt once for the SSH password of hosts that have none in the inventory.")
  var askPass = false

  @Flag(
    name: [.customShort("K"), .long],
    help: "Prompt once for the sudo password of hosts that have none in the inventory.")
  var askBecomePass = false

  @Option(
    help: ArgumentHelp(
      "SSH log level. Logs go to stderr; debug logs every remote command.", valueName: "level"))
  var logLevel: LogLevel = .warning

  @Option(
    help: ArgumentHelp(
      "Keep SSH connections open for this long after the run, such as 90s, 10m or 1h.",
      discussion: """
        The maximum is 24h; 0 closes all connections. Defaults to the environment variable \
        HELIX_KEEP_CONNECTIONS.
        """, valueName: "duration"))
  var keepConnections: PersistDuration?

  func validate() throws { _ = try persistDuration }

  func settings() throws -> ConnectionSettings {
    var settings = ConnectionSettings()
    settings.acceptNewHostKeys = acceptNewHostKeys
    settings.askPass = askPass
    settings.askBecomePass = askBecomePass
    settings.logLevel = logLevel
    settings.warn = { Console().report([$0]) }
    if Self.allowsPrompts(CommandLine.arguments), Console().canAsk, isatty(STDERR_FILENO) == 1 {
      settings.confirm = { await Console().confirm($1, after: $0) }
    }
    settings.keepConnections = try persistDuration?.duration
    return settings
  }

  /// Returns false if the command line contains `--auto-approve` or `--json`.
  ///
  /// The raw arguments are inspected because each command declares these flags separately.
  static func allowsPrompts(_ arguments: [String]) -> Bool {
    Set(arguments.prefix { $0 != "--" }).isDisjoint(with: ["--auto-approve", "--json"])
  }

  /// The value of `--keep-connections` or its environment variable; nil if neither is set.
  var persistDuration: PersistDuration? {
    get throws {
      if let keepConnections { return keepConnections }
      guard let text = ProcessInfo.processInfo.environment[PersistDuration.environmentVariable],
        !text.isEmpty
      else {
        return nil
      }
      guard let time = PersistDuration(argument: text) else {
        throw ValidationError(
          "invalid \(PersistDuration.environmentVariable) \"\(text)\": \(PersistDuration.formatHint)"
        )
      }
      return time
    }
  }
}

extension LogLevel: ExpressibleByArgument {}

/// The option for the directory of plaintext secrets.
struct SecretsOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Directory of plaintext secrets: one file per secret, readable only by you.",
      valueName: "directory"))
  var secrets = "secrets"
}

/// The option that limits the number of parallel steps.
///
/// The limit does not apply to fact gathering.
struct ParallelismOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp(
      "Maximum number of parallel steps, from 1 to 1000. For exec, the number of hosts.",
      valueName: "n"))
  var parallelism = standard

  static let standard = 10

  func validate() throws {
    guard (1...1000).contains(parallelism) else {
      throw ValidationError("--parallelism must be between 1 and 1000")
    }
  }
}

/// The time for which connections stay open after a run, such as `10m`, `90s`, `1h` or `0`.
struct PersistDuration: ExpressibleByArgument, Hashable {
  /// The environment variable that sets the default for `--keep-connections`.
  static let environmentVariable = "HELIX_KEEP_CONNECTIONS"
  static let formatHint =
    "use a duration such as 90s, 10m or 1h, up to 24h, or 0 to close connections"

  private static let maxSeconds = 24 * 3600

  let duration: Duration

  init?(argument: String) {
    // Accept one number followed by one unit. The unit is optional for zero.
    let unit = argument.drop { ("0"..."9").contains($0) }
    guard unit.count <= 1,
      let seconds = DurationSyntax.standard.seconds(unit.isEmpty ? argument + "s" : argument),
      seconds <= (unit.isEmpty ? 0 : Self.maxSeconds)
    else { return nil }
    duration = .seconds(seconds)
  }
}

import ArgumentParser
import Foundation
import HelixApp
import HelixModel
import HelixPlan
import HelixRun
import HelixSpec

/// When to use colours.
enum ColourChoice: String, ExpressibleByArgument, CaseIterable {
  case auto, always, never
}

/// What every command understands.
struct CommonOptions: ParsableArguments {
  @Option(help: "Colours: auto, always or never. NO_COLOR counts as never.")
  var color: ColourChoice = .auto

  /// The style for text on a stream: colours only where a person reads.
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

/// Which inventory.
struct InventoryOptions: ParsableArguments {
  @Option(
    name: [.customShort("i"), .customLong("inventory")],
    help: "The inventory: a folder, or the hosts file in it.", completion: .file())
  var folder = ProjectOptions.defaultInventory

  @Option(
    name: [.customShort("e"), .long],
    help: "An extra variable, as key=value; overrides all others; repeatable.")
  var extraVars: [String] = []

  @OptionGroup var vault: VaultOptions

  /// The inventory; commands that reach no host do without decrypted values.
  func read(isLocked: Bool = false) throws(Diagnostics) -> Inventory {
    try Project.inventory(
      folder, extraVariables: extraVars, vault: vault.vault(isLocked: isLocked))
  }
}

/// Which inventory and playbooks, and how much of them.
struct ProjectOptions: ParsableArguments {
  @Option(name: .shortAndLong, help: "The inventory: a folder, or the hosts file in it.")
  var inventory = Self.defaultInventory

  @Option(help: "Only these hosts, as an Ansible host pattern.")
  var limit: String?

  @Option(help: "Only resources whose address matches, for example 'worker-*/k3s-*'; repeatable.")
  var target: [String] = []

  @Option(help: "Only tasks and roles with one of these tags, comma separated; repeatable.")
  var tags: [String] = []

  @Option(help: "Skip tasks and roles with one of these tags, comma separated; repeatable.")
  var skipTags: [String] = []

  @Option(
    name: [.customShort("e"), .long],
    help: "An extra variable, as key=value; overrides all others; repeatable.")
  var extraVars: [String] = []

  @Option(
    help: ArgumentHelp(
      "A node whose machine is gone for good; repeatable.",
      discussion: "It is not waited for, and deleted from the cluster."))
  var lost: [String] = []

  @OptionGroup var vault: VaultOptions

  static let defaultInventory = "inventory"
  static let defaultPlaybook = "playbooks/site.yaml"

  /// The request without any option.
  static let standardRequest = PlanRequest(
    inventory: defaultInventory, playbooks: [defaultPlaybook])

  func request(playbooks: [String]) -> PlanRequest {
    PlanRequest(
      inventory: inventory, playbooks: playbooks.isEmpty ? [Self.defaultPlaybook] : playbooks,
      limit: limit, targets: target, tags: splitAtCommas(tags), skipTags: splitAtCommas(skipTags),
      extraVariables: extraVars, lost: lost.isEmpty ? nil : lost)
  }

  /// Whether an argument names a playbook rather than a saved plan.
  static func isPlaybook(_ path: String) -> Bool {
    path.hasSuffix(".yaml") || path.hasSuffix(".yml")
  }

  private func splitAtCommas(_ lists: [String]) -> [String] {
    lists.flatMap { $0.split(separator: ",").map(String.init) }
  }
}

/// From what a plan is made.
struct PlanOptions: ParsableArguments {
  @OptionGroup(title: "What") var project: ProjectOptions
  @OptionGroup(title: "Hosts") var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  /// Reads the playbooks, and prepares the connections to their hosts.
  func context(playbooks: [String], events: any EventSink) async throws -> CommandContext {
    let loaded = try Project.load(
      project.request(playbooks: playbooks), catalogue: .all, vault: project.vault.vault())
    return try await CommandContext(
      loaded, connection.settings(), secretsDirectory: secrets.secrets, events: events)
  }
}

/// How a plan is shown.
struct PlanDetailOptions: ParsableArguments {
  @Flag(
    name: .shortAndLong, help: "Show each host in full, with its steps and what stays as it is.")
  var verbose = false

  @Flag(
    help: "Show only what is created, replaced or deleted, what restarts, and what is left out.")
  var summary = false

  @Flag(help: "Print Markdown for a comment on a pull request, with the details folded.")
  var markdown = false

  func validate() throws {
    guard [verbose, summary, markdown].count(where: \.self) < 2 else {
      throw ValidationError("give one of --verbose, --summary and --markdown")
    }
  }

  func text(of plan: Plan, hostCount: Int, style: Style) -> String {
    guard !markdown else { return PlanMarkdown().render(plan, hostCount: hostCount) }
    let detail: PlanText.Detail = verbose ? .steps : summary ? .summary : .changes
    return PlanText(style: style, detail: detail).render(plan, hostCount: hostCount)
  }
}

/// How hosts are reached.
struct ConnectionOptions: ParsableArguments {
  @Flag(
    help: "Add the keys of unknown hosts to known_hosts. Changed keys are refused.")
  var acceptNewHostKeys = false

  @Flag(
    name: [.customShort("k"), .long],
    help: "Ask once for the login password, for hosts without one in the inventory.")
  var askPass = false

  @Flag(
    name: [.customShort("K"), .long],
    help: "Ask once for the sudo password, for hosts without one in the inventory.")
  var askBecomePass = false

  @Option(help: "Log level of SSH connections, on stderr; debug logs every command sent.")
  var logLevel: LogLevel = .warning

  @Option(
    help: ArgumentHelp(
      "Keep SSH connections open for this long after the run, such as 10m; 0 closes all.",
      discussion: "Default: the environment variable HELIX_KEEP_CONNECTIONS."))
  var keepConnections: PersistDuration?

  func validate() throws { _ = try persistDuration }

  func settings() throws -> ConnectionSettings {
    var settings = ConnectionSettings()
    settings.acceptNewHostKeys = acceptNewHostKeys
    settings.askPass = askPass
    settings.askBecomePass = askBecomePass
    settings.logLevel = logLevel
    settings.keepConnections = try persistDuration?.duration
    return settings
  }

  /// How long connections are to be kept, from the command line or the environment; nil is silence.
  var persistDuration: PersistDuration? {
    get throws {
      if let keepConnections { return keepConnections }
      guard let text = ProcessInfo.processInfo.environment[PersistDuration.variable], !text.isEmpty
      else {
        return nil
      }
      guard let time = PersistDuration(argument: text) else {
        throw ValidationError(
          "\(PersistDuration.variable) is \"\(text)\", and \(PersistDuration.form)")
      }
      return time
    }
  }
}

extension LogLevel: ExpressibleByArgument {}

/// Where the secrets of a plan are.
struct SecretsOptions: ParsableArguments {
  @Option(help: "The folder of secrets, one file each, readable by you alone.")
  var secrets = "secrets"
}

/// How much is done at once; asking is not bounded by it.
struct ParallelismOptions: ParsableArguments {
  @Option(help: "How many steps, or hosts with exec, run in parallel.")
  var parallelism = 10

  func validate() throws {
    guard (1...1000).contains(parallelism) else {
      throw ValidationError("--parallelism takes a number from 1 to 1000")
    }
  }
}

/// How long connections live on after a run, as the command line has it: `10m`, `90s`, `1h`, `0`.
struct PersistDuration: ExpressibleByArgument, Hashable {
  /// The environment variable that is the option's default.
  static let variable = "HELIX_KEEP_CONNECTIONS"
  static let form = "a time is written as 90s, 10m or 1h, up to 24h; 0 keeps no connection"

  private static let longest = 24 * 3600

  let duration: Duration

  init?(argument: String) {
    // One number and one unit; zero needs no unit.
    let unit = argument.drop { ("0"..."9").contains($0) }
    guard unit.count <= 1,
      let seconds = DurationSyntax.standard.seconds(unit.isEmpty ? argument + "s" : argument),
      seconds <= (unit.isEmpty ? 0 : Self.longest)
    else { return nil }
    duration = .seconds(seconds)
  }
}

import ArgumentParser
import HelixAnsible
import HelixApp
import HelixModel
import HelixPlan
import HelixRun

/// Shows what apply would change; changes nothing.
struct PlanCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "plan", abstract: "Show what apply would change.",
    discussion: """
      Compares inventory and playbooks with the current state of every host, and prints the \
      difference. Changes nothing on any host.
      """)

  @Argument(
    help: "Playbooks, in order (default: \(ProjectOptions.defaultPlaybook)).",
    completion: .file(extensions: ["yaml", "yml"]))
  var playbooks: [String] = []

  @OptionGroup var options: PlanOptions

  @Option(help: "Save the plan to a file, to apply exactly that plan.", completion: .file())
  var out: String?

  @Option(
    help: "Save the hosts' answers to a file, for a bug report; it never contains secrets.",
    completion: .file())
  var keepAnswers: String?

  @Flag(help: "Print the plan as JSON; `helix-infra schema plan` describes it.")
  var json = false

  @Flag(help: "Exit with 2 when there are changes, 0 when there are none.")
  var detailedExitcode = false

  @OptionGroup var detail: PlanDetailOptions

  func run() async throws {
    try await Console(options.common).reportingErrors { console in
      let answers = AnswerCount()
      let session = try await options.context(
        playbooks: playbooks, events: MultiplexEventSink([Progress(console), answers]))
      let project = session.project
      let plan = try await session.plan(savingFactsTo: keepAnswers).plan
      await session.close()
      let saved = SavedPlan(
        request: project.request, sources: project.sources, hosts: project.hosts, plan: plan,
        key: session.fingerprints)
      console.report(plan.warnings)
      if json {
        console.answer(try saved.jsonDocument())
      } else {
        console.answer(
          detail.text(of: plan, hostCount: project.hosts.count, style: console.output))
      }
      // For its owner alone: it names hosts, files and what is on them.
      if let out { try OwnerOnlyFile.write(try saved.jsonDocument(), to: out) }
      guard plan.refusals.isEmpty else { throw Failure(.refused) }
      if let silence = await answers.silence { throw Failure(.failed, silence) }
      let isDone = plan.pending.isEmpty && plan.deferred.isEmpty
      if detailedExitcode, !isDone { throw Failure(.changesPending) }
    }
  }
}

/// Counts the hosts that answered, and those that could not be asked.
private actor AnswerCount: EventSink {
  private var answered = 0
  private var silent = 0

  func report(_ event: Event) {
    switch event {
    case .hostAnswered: answered += 1
    case .hostSilent: silent += 1
    default: break
    }
  }

  /// Why a plan says nothing; nil when it is about at least one host that answered.
  var silence: Diagnostic? {
    guard answered == 0, silent > 0 else { return nil }
    return Diagnostic(
      silent == 1
        ? "the host could not be queried" : "none of the \(silent) hosts could be queried",
      reason: "so it is unknown what apply would change",
      remedy: "resolve the errors above, then plan again")
  }
}

/// Shows a saved plan.
struct ShowCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "show", abstract: "Show a saved plan.")

  @Argument(help: "A file that plan --out wrote.", completion: .file())
  var plan: String

  @Flag(help: "Print it as JSON.")
  var json = false

  @OptionGroup var detail: PlanDetailOptions

  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let saved = try SavedPlan.read(path: plan)
      guard !json else { return console.answer(try saved.jsonDocument()) }
      console.report(saved.plan.warnings)
      console.answer(
        detail.text(of: saved.plan, hostCount: saved.hosts.count, style: console.output))
    }
  }
}

/// Shows what is different from the playbooks, and who has changed it.
struct DriftCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "drift", abstract: "Show what differs, and whether the files or the host changed.",
    discussion: """
      Changes nothing. Exits with 0 when everything matches, and with 2 when something differs; \
      plan shows the differences themselves.
      """)

  @Argument(
    help: "Playbooks, in order (default: \(ProjectOptions.defaultPlaybook)).",
    completion: .file(extensions: ["yaml", "yml"]))
  var playbooks: [String] = []

  @OptionGroup var options: PlanOptions

  func run() async throws {
    try await Console(options.common).reportingErrors { console in
      let plan = try await Plan.read(playbooks, options, console)
      console.report(plan.warnings + plan.refusals)
      let lines = plan.changes.filter { $0.action != .none || $0.status != .planned }.map {
        change in
        if case .deferred(let why) = change.status {
          return "\(change.address)  not known: \(printable(why.summary))\n"
        }
        let who = change.origin.map(ChangeText.description) ?? "not known who changed it"
        return "\(change.address)  \(printable(change.reason))  (\(who))\n"
      }
      console.answer(lines.isEmpty ? "No drift.\n" : lines.joined())
      guard lines.isEmpty else { throw Failure(.changesPending) }
    }
  }
}

/// Prints the dependencies between a plan's steps.
struct GraphCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "graph", abstract: "Print a plan's steps and what each waits for, as a graph.",
    discussion: """
      Takes a saved plan, or makes a new plan from playbooks. To draw it: \
      helix-infra graph | dot -Tsvg > graph.svg. GitHub and GitLab draw Mermaid in Markdown.
      """)

  @Argument(help: "A saved plan, or playbooks in order.", completion: .file())
  var plans: [String] = []

  @Option(help: "The language of the graph: dot (Graphviz) or mermaid.")
  var format: GraphText.Format = .dot

  @OptionGroup var options: PlanOptions

  func run() async throws {
    try await Console(options.common).reportingErrors { console in
      let graph = try await Plan.read(plans, options, console).graph
      console.answer(GraphText.render(graph, as: format))
      let lines = graph.steps.reduce(0) { $0 + $1.after.count + $1.follows.count }
      if format == .mermaid, lines > GraphText.mostMermaidLines {
        console.report([
          Diagnostic(
            "the graph has \(lines) lines between steps",
            reason:
              "Mermaid draws no more than \(GraphText.mostMermaidLines) unless told otherwise",
            remedy: "use --format dot, or plan less: --limit, --tags", severity: .warning)
        ])
      }
    }
  }
}

/// Checks inventory and playbooks without connecting to any host.
struct ValidateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "validate", abstract: "Check inventory and playbooks for errors.",
    discussion: "Connects to no host. Exits with 64 when there are errors.")

  @Argument(help: "Playbooks, in order (default: \(ProjectOptions.defaultPlaybook)).")
  var playbooks: [String] = []

  @OptionGroup(title: "What") var project: ProjectOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let vault = try self.project.vault.vault(isLocked: true)
      let project = try Project.load(
        self.project.request(playbooks: playbooks), catalogue: .all, vault: vault)
      console.report(project.warnings)
      for plays in project.desired.resources.compactMap({ $0 as? AnsiblePlays }) {
        // It needs no password, unless the tasks themselves are encrypted.
        let environment =
          try self.project.vault.isGiven ? vault.environment() : ExtraEnvironment()
        let output = try await LocalShell.withWholeEnvironment(as: .ansible, environment).run(
          Command("sh -s", input: .text(plays.syntaxCheck), become: .never, timeout: .seconds(600)))
        guard output.status == 0 else { throw Diagnostics(plays.failure(output)) }
      }
      let resources = Array(project.desired.resources)
      console.answer(
        "Valid: \(counted(project.inventory.hosts.count, "host")), "
          + "\(counted(project.plays.count, "play")), \(counted(resources.count, "resource")).\n")
    }
  }
}

extension Plan {
  /// The plan in a file, or a new one of some playbooks.
  static func read(
    _ plans: [String], _ options: PlanOptions, _ console: Console
  ) async throws -> Plan {
    if let first = plans.first, plans.count == 1, !ProjectOptions.isPlaybook(first) {
      return try SavedPlan.read(path: first).plan
    }
    let session = try await options.context(playbooks: plans, events: Progress(console))
    let plan = try await session.plan().plan
    await session.close()
    return plan
  }
}

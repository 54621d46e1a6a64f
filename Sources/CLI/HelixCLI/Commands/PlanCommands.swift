import ArgumentParser
import FoundationEssentials
import HelixApp
import HelixFailover
import HelixModel
import HelixPlan
import HelixRun
import HelixSystem

/// Shows what `apply` would change, without changing anything.
struct PlanCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "plan", abstract: "Show the changes that apply would make.",
    discussion: """
      Compares the inventory and playbooks with the current state of every host, and prints the \
      differences. Does not change any host.

      Examples:
        helix-infra plan
        helix-infra plan --out next.plan --detailed-exitcode
      """)

  @Argument(
    help: "Playbooks, in run order (\(ProjectOptions.defaultPlaybookHelp)).",
    completion: .file(extensions: ["yaml", "yml"]))
  var playbooks: [String] = []

  @Option(
    help: ArgumentHelp(
      "Save the plan to this file, so that apply can run exactly this plan.", valueName: "file"),
    completion: .file())
  var out: String?

  @Option(
    help: ArgumentHelp(
      """
      Save the facts gathered from the hosts to this file, for a bug report. Known secrets are \
      omitted, but read the file before you share it.
      """, valueName: "file"),
    completion: .file())
  var keepAnswers: String?

  @Flag(help: "Print the plan as JSON; see `helix-infra schema plan`.")
  var json = false

  @Flag(help: "Exit with 2 if there are changes, and with 0 if there are none.")
  var detailedExitcode = false

  @OptionGroup var newCluster: NewClusterFlag
  @OptionGroup var options: PlanOptions
  @OptionGroup var detail: PlanDetailOptions

  func run() async throws {
    try await Console(options.common).reportingErrors { console in
      try [out, keepAnswers].compactMap(\.self).forEach(refuseReplacingYAML)
      let reachability = ReachabilityCounter()
      let session = try await options.context(
        playbooks: playbooks, newCluster: newCluster.value,
        events: MultiplexEventSink([Progress(console), reachability]))
      let project = session.project
      let plan = try await session.plan(savingFactsTo: keepAnswers).plan
      await session.close()
      let saved = SavedPlan(plan, of: project, key: session.fingerprints)
      console.report(plan.warnings)
      if json {
        console.writeOutput(try saved.redactedDocument(console.commands))
      } else {
        console.writeOutput(
          detail.text(of: plan, hostCount: project.hosts.count, style: console.output))
      }
      // Only the owner may read the plan, because it contains host names and file contents.
      if let out {
        // The command that shows the file is not the one to resume.
        let document = try saved.redactedDocument(CommandSubstitution(.resume, by: .apply))
        try OwnerOnlyFile.write(document, to: out)
      }
      guard plan.refusals.isEmpty else { throw Failure(.refused) }
      if let allUnreachableError = await reachability.allUnreachableError {
        throw Failure(.failed, allUnreachableError)
      }
      let isDone = plan.pendingChanges.isEmpty && plan.deferred.isEmpty
      if detailedExitcode, !isDone { throw Failure(.changesPending) }
    }
  }

  /// Protects a playbook that follows an output option whose own value was omitted.
  private func refuseReplacingYAML(at path: String) throws(Diagnostics) {
    guard ProjectOptions.isPlaybook(path),
      let first = try? LocalFile.read(path)?.first, first != UInt8(ascii: "{")
    else { return }
    throw Diagnostics(
      Diagnostic(
        "the output would overwrite \"\(path)\"",
        reason: "it is a YAML file, not the output of an earlier plan",
        remedy: "put another file name directly after the option, as in --out next.plan"))
  }
}

/// Counts the reachable and unreachable hosts.
private actor ReachabilityCounter: EventSink {
  private var reachableCount = 0
  private var unreachableCount = 0

  func report(_ event: Event) {
    switch event {
    case .factGatheringFinished: reachableCount += 1
    case .factGatheringFailed: unreachableCount += 1
    default: break
    }
  }

  /// The error to report if every queried host was unreachable; otherwise nil.
  var allUnreachableError: Diagnostic? {
    guard reachableCount == 0, unreachableCount > 0 else { return nil }
    return Diagnostic(
      unreachableCount == 1
        ? "the host could not be queried"
        : "none of the \(unreachableCount) hosts could be queried",
      reason: "a plan requires the current state of at least one host",
      remedy: "fix the errors above, then run plan again")
  }
}

/// Shows a saved plan.
struct ShowCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "show", abstract: "Show a saved plan.",
    discussion: """
      Does not connect to any host.

      Examples:
        helix-infra show next.plan
        helix-infra show next.plan --markdown
      """)

  @Argument(help: "Plan file written by plan --out.", completion: .file())
  var plan: String

  @Flag(help: "Print the plan as JSON; see `helix-infra schema plan`.")
  var json = false

  @OptionGroup var detail: PlanDetailOptions

  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let saved = try SavedPlan.read(path: plan, catalogue: .all)
      let console = console.suggesting(console.commands.applying(saved))
      guard !json else { return console.writeOutput(try saved.redactedDocument(console.commands)) }
      console.report(saved.plan.warnings)
      console.writeOutput(
        detail.text(of: saved.plan, hostCount: saved.hosts.count, style: console.output))
    }
  }
}

/// Lists the resources that differ from the playbooks, and the origin of each difference.
struct DriftCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "drift", abstract: "Detect drift between the hosts and the configuration files.",
    discussion: """
      Lists each resource that differs. Where possible, also reports whether your files or the \
      host changed. Run plan to see the differences in full, with the restarts and hooks that they \
      cause. Does not change any host. Exits with 0 if there is no drift. Exits with 2 if there is \
      drift, or if a host could not be checked.

      Examples:
        helix-infra drift
        helix-infra drift --limit agent
      """)

  @Argument(
    help: "Playbooks, in run order (\(ProjectOptions.defaultPlaybookHelp)).",
    completion: .file(extensions: ["yaml", "yml"]))
  var playbooks: [String] = []

  @OptionGroup var options: PlanOptions

  func run() async throws {
    try await Console(options.common).reportingErrors { console in
      let plan = try await Plan.read(playbooks, options, console, warnsOfOtherRun: true)
      let drift = DriftText(plan: plan)
      console.report(drift.diagnostics)
      let lines = drift.lines
      console.writeOutput(lines.isEmpty ? "No drift.\n" : lines.map { $0 + "\n" }.joined())
      guard lines.isEmpty else { throw Failure(.changesPending) }
    }
  }
}

/// Prints the dependencies between a plan's steps.
struct GraphCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "graph", abstract: "Print the dependency graph of a plan's steps.",
    discussion: """
      Reads a saved plan, or creates a plan from playbooks. Steps are grouped by host. A \
      dependency is omitted if other dependencies already imply it. To render DOT output, pipe it \
      to `dot -Tsvg`. GitHub and GitLab render Mermaid output in Markdown.

      Examples:
        helix-infra graph
        helix-infra graph next.plan --format mermaid
      """)

  @Argument(
    help: "A saved plan, or playbooks in run order (\(ProjectOptions.defaultPlaybookHelp)).",
    completion: .file())
  var plans: [String] = []

  @Option(help: "Output format; dot is the Graphviz language.")
  var format: GraphText.Format = .dot

  @Flag(name: .shortAndLong, help: "Also show implied dependencies and internal steps.")
  var verbose = false

  @OptionGroup var options: PlanOptions

  func run() async throws {
    try await Console(options.common).reportingErrors { console in
      let graph = GraphText(try await Plan.read(plans, options, console).graph, isComplete: verbose)
      console.writeOutput(graph.render(as: format))
      let lines = graph.diagram.edgeCount
      if format == .mermaid, lines > GraphText.maxMermaidEdges {
        console.report([
          Diagnostic(
            "the graph has \(lines) edges",
            reason:
              "Mermaid renders at most \(GraphText.maxMermaidEdges) edges by default",
            remedy: "use --format dot, or narrow the plan with --limit or --tags",
            severity: .warning)
        ])
      }
    }
  }
}

/// Checks inventory and playbooks without connecting to any host.
struct ValidateCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "validate", abstract: "Check the inventory and playbooks for errors.",
    discussion: """
      Does not connect to any host. Needs no key, because it does not decrypt secrets or verify \
      their integrity; run plan for that. Exits with 64 if there are errors.

      Examples:
        helix-infra validate
        helix-infra validate -i inventory/production playbooks/site.yaml
      """)

  @Argument(help: "Playbooks, in run order (\(ProjectOptions.defaultPlaybookHelp)).")
  var playbooks: [String] = []

  @OptionGroup var project: ProjectOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      let vault = try self.project.inventory.vault.vault(skipsDecryption: true)
      let project = try Project.load(
        self.project.request(playbooks: playbooks), catalogue: .all, vault: vault)
      try project.requireBuiltKustomizations()
      if let error = project.inventory.cluster?.upgrade?.missingStrategyError {
        throw Diagnostics(error)
      }
      console.report(project.warnings + project.unknownSecretWarnings())
      // The syntax check needs a vault password only if the tasks themselves are encrypted.
      let hasPassword = self.project.inventory.vault.isGiven
      func environment() throws -> ExtraEnvironment {
        try hasPassword ? vault.environment() : ExtraEnvironment()
      }
      try await project.checkAnsibleSyntax(environment: environment)
      let warnings = try await project.validateFailoverTargets(
        .all, vault: vault, environment: environment)
      console.report(warnings)
      let resources = Array(project.desired.resources)
      console.writeOutput(
        "Valid: \(counted(project.inventory.hosts.count, "host")), "
          + "\(counted(project.plays.count, "play")), \(counted(resources.count, "resource")).\n")
    }
  }
}

extension Plan {
  /// Reads a saved plan, or creates a plan from playbooks.
  static func read(
    _ plans: [String], _ options: PlanOptions, _ console: Console, warnsOfOtherRun: Bool = false
  ) async throws -> Plan {
    if let first = plans.first, plans.count == 1, !ProjectOptions.isPlaybook(first) {
      return try SavedPlan.read(path: first, catalogue: .all).plan
    }
    let session = try await options.context(playbooks: plans, events: Progress(console))
    var plan = try await session.plan().plan
    if warnsOfOtherRun, let warning = try await session.otherRunWarning(for: plan) {
      plan.warnings.insert(warning, at: 0)
    }
    await session.close()
    return plan
  }
}

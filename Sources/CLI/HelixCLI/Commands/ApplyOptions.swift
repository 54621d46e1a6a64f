import ArgumentParser
import HelixApp
import HelixCluster

/// Options of every command that applies a plan.
struct ApplyOptions: ParsableArguments {
  @OptionGroup var cluster: ClusterOptions
  @OptionGroup var run: RunOptions

  /// Returns the request for some playbooks; without them and `filters`, for an operation.
  func request(playbooks: [String] = [], filters: FilterOptions? = nil) -> PlanRequest {
    PlanRequest(cluster.inventory, run.lost, filters, playbooks: playbooks)
  }
}

/// The options that give a command access to the cluster, and select the format of its output.
struct ClusterOptions: ParsableArguments {
  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  @Flag(help: "Print JSON lines; see `helix-infra schema events`.")
  var json = false
}

/// The options that only matter if a command applies a plan.
struct RunOptions: ParsableArguments {
  @OptionGroup var lost: LostOptions
  @OptionGroup(title: HelpSections.run) var parallelism: ParallelismOptions
  @OptionGroup(title: HelpSections.run) var detail: PlanDetailOptions

  @Flag(help: "Apply without asking for approval.")
  var autoApprove = false
}

extension ApplyOptions {
  func settings() throws -> RunSettings {
    RunSettings(
      request: request(), catalogue: .all, vault: try cluster.inventory.vault.vault(),
      connection: try cluster.connection.settings(), secretsDirectory: cluster.secrets.secrets,
      parallelism: run.parallelism.parallelism, autoApprove: run.autoApprove)
  }

  /// Runs `body` with the terminal interface, and reports any errors.
  func withInterface(for saved: SavedPlan? = nil, _ body: (TerminalInterface) async throws -> Void)
    async throws
  {
    let console = Console(cluster.common)
    let commands = saved.map(console.commands.applying) ?? console.commands
    try await console.suggesting(commands).reportingErrors { console in
      try await body(TerminalInterface(console: console, options: self))
    }
  }

  /// Plans and applies an operation; `configure` can change the run's settings before it starts.
  func apply(
    _ command: String, _ operation: (any ClusterOperation)?, saved: SavedPlan? = nil,
    configure: (inout ApplyRun) throws -> Void = { _ in }
  ) async throws {
    try await withInterface(for: saved) { ui in
      var run = ApplyRun(command, operation, settings: try settings(), ui: ui)
      run.saved = saved
      try configure(&run)
      try await run.run()
    }
  }
}

import ArgumentParser
import HelixApp
import HelixModel

/// Plans, shows the changes, asks for approval and applies them.
struct ApplyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "apply", abstract: "Create a plan, ask for approval, and apply it.",
    discussion: """
      With a saved plan, applies exactly that plan. If the saved plan is stale, apply refuses it \
      and reports what has changed.

      Press Ctrl-C once to stop after the running steps finish, or twice to stop them \
      immediately. Run apply again to resume.

      Examples:
        helix-infra apply
        helix-infra apply next.plan --auto-approve
      """)

  @Argument(
    help: "A saved plan, or playbooks in run order (\(ProjectOptions.defaultPlaybookHelp)).",
    completion: .file())
  var plans: [String] = []

  @OptionGroup var filters: FilterOptions
  @OptionGroup var newCluster: NewClusterFlag
  @OptionGroup var dataLoss: DataLossFlag

  @Flag(
    help:
      "Apply even if your Git checkout lacks changes that were already applied. This undoes them.")
  var allowOutdatedCheckout = false

  @OptionGroup var options: ApplyOptions

  func validate() throws {
    guard let role = plans.first(where: Catalogue.all.hasRole) else { return }
    throw ValidationError(
      "\(role) is a role, not a playbook; list it under \"roles:\" in a playbook")
  }

  func run() async throws {
    guard let path = plans.first, plans.count == 1, !ProjectOptions.isPlaybook(path) else {
      return try await options.apply("apply", nil) { run in
        run.settings.request = options.request(playbooks: plans, filters: filters)
        run.settings.request.newCluster = newCluster.value
        run.settings.overrides = overrides
      }
    }
    let saved = try await Console(options.cluster.common).reportingErrors { _ in
      try SavedPlan.read(path: path, catalogue: .all)
    }
    try await options.apply("apply", nil, saved: saved) { run in
      try rejectPlanningOptions(for: saved)
      run.settings.overrides = overrides
    }
  }

  private var overrides: Set<Override> {
    dataLoss.overrides.union(allowOutdatedCheckout ? [.outdatedCheckout] : [])
  }

  /// Rejects planning options, because a saved plan always uses the options it was created with.
  private func rejectPlanningOptions(for saved: SavedPlan) throws {
    var given = options.request(filters: filters)
    given.newCluster = newCluster.value
    guard given.hasNoOptions,
      options.cluster.inventory.path == nil || given.hasSameInventory(as: saved.request)
    else {
      throw Failure(
        .invalidInput,
        Diagnostic(
          "cannot use --inventory, --limit, --target, --tags, --skip-tags, --lost or --new-cluster with a saved plan",
          reason: "a saved plan is applied with the options it was created with",
          remedy: "remove these options, or create a new plan with them"))
    }
  }
}

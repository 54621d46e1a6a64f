import ArgumentParser
import HelixApp
import HelixModel

/// Plans, shows the changes, asks for approval and applies them.
struct ApplyCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "apply", abstract: "Plan, ask for approval, and apply the changes.",
    discussion: """
      Given a saved plan, applies exactly that plan, or refuses and names the fact that has \
      changed since. Ctrl-C lets running steps finish; a second one stops them. Run apply again \
      to continue where the last run ended.
      """)

  @Argument(
    help: "A saved plan, or playbooks in order (default: \(ProjectOptions.defaultPlaybook)).",
    completion: .file())
  var plans: [String] = []

  @OptionGroup var options: ApplyOptions

  func validate() throws {
    guard let role = plans.first(where: Catalogue.all.hasRole) else { return }
    throw ValidationError("\(role) is a role: name it in a playbook, under roles:")
  }

  func run() async throws {
    try await options.apply("apply", nil) { run in
      guard let path = plans.first, plans.count == 1, !ProjectOptions.isPlaybook(path) else {
        return run.settings.request = options.project.request(playbooks: plans)
      }
      run.saved = try SavedPlan.read(path: path)
      try rejectPlanningOptions()
    }
  }

  /// Rejects options that have no effect, because a saved plan stores its own.
  private func rejectPlanningOptions() throws {
    guard options.project.request(playbooks: []) == ProjectOptions.standardRequest else {
      throw Failure(
        .invalidInput,
        Diagnostic(
          "a saved plan takes none of --inventory, --limit, --target, --tags, --skip-tags and -e",
          reason: "it is applied exactly, with the options it was made with",
          remedy: "leave them out, or plan again with them"))
    }
  }
}

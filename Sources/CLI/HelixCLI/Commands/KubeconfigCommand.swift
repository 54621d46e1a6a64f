import ArgumentParser
import HelixApp
import HelixInventory
import HelixK3s
import HelixModel
import HelixPlan

/// Prints the admin kubeconfig, or merges it into the local kubeconfig file.
struct KubeconfigCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "kubeconfig", abstract: "Print the admin kubeconfig, or merge it into kubectl's.",
    discussion: """
      Reads the kubeconfig from a server, and names its entries after the cluster. Changes no host \
      and does not take the cluster lock. If a server is down and the cluster has no working \
      k3s.endpoint, the kubeconfig points at a running server.

      The output contains the administrator's private key.

      Examples:
        helix-infra kubeconfig --merge
        (umask 077; helix-infra kubeconfig > admin.kubeconfig)
      """)

  @Flag(
    help: ArgumentHelp(
      "Merge into the file in KUBECONFIG, or into ~/.kube/config, instead of printing.",
      discussion: "Keeps the other clusters and the current context."))
  var merge = false

  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var secrets: SecretsOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      // Without `--merge`, use /dev/null so that the output does not depend on any local kubeconfig.
      let path = merge ? KubectlConfig.path : "/dev/null"
      let selection = inventory.selection
      let project = try Project.load(
        PlanRequest(
          inventory: selection.source, playbooks: [], extraVariables: inventory.extraVars,
          inventoryWarnings: selection.warnings),
        operation: AdminKubeconfig(mergingInto: path), catalogue: .core,
        vault: inventory.vault.vault())
      let progress = Progress(console)
      let context = try await CommandContext(
        project, connection.settings(), secretsDirectory: secrets.secrets, events: progress)
      do {
        try await fetch(context, progress, console)
      } catch {
        await progress.finish()
        await context.close()
        throw error
      }
      await context.close()
      if merge, let name = project.inventory.cluster?.name.value {
        console.note("Merged the context \(name) into \(path).\n")
        console.note("Next: kubectl --context \(name) get nodes\n")
      }
    }
  }

  private func fetch(
    _ context: CommandContext, _ progress: Progress, _ console: Console
  ) async throws {
    let plan = try await context.plan(checksIdentity: false).plan
    await progress.finish()
    console.report(plan.warnings)
    guard plan.refusals.isEmpty else { throw Failure(.failed, plan.refusals) }
    guard merge else {
      return console.writeOutput(bytes: try await context.readKubeconfig(plan).reveal())
    }
    await progress.expect(plan, parallelism: 1)
    try await context.mergeKubeconfig(plan, events: progress)
    await progress.finish()
  }
}

import ArgumentParser
import HelixAdoption
import HelixApp
import HelixInventory
import HelixModel
import HelixSpec

/// Writes the project files to create a new cluster or adopt a running cluster.
struct InitCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "init",
    abstract: "Write the project for a new cluster, or adopt a running one.",
    discussion: """
      With --server, writes an inventory, cluster.yaml, playbooks, a Taskfile and an encrypted \
      token for a new cluster, without contacting any host. Run apply afterwards.

      Without --server, adopts the cluster that already runs on the inventory's hosts: reads its \
      k3s settings, and writes cluster.yaml, host variables, a playbook and the cluster's secrets. \
      Does not change any host or overwrite any file. Run plan afterwards to see what apply would \
      change.

      Unless .sops.yaml exists, also writes SOPS rules for secrets/ and manifests/. The rules \
      encrypt for your age key. If you have no key, init generates one in \
      ~/.config/sops/age/keys.txt.

      Each cluster needs its own inventory directory. If two clusters would share a directory, \
      init writes nothing and prints the commands that separate them.

      Examples:
        helix-infra init home --server 10.0.0.11 --agent 10.0.0.21 10.0.0.22
        helix-infra init home --server 10.0.0.11 10.0.0.12 10.0.0.13 --vip 10.0.0.10
        helix-infra init staging -i clusters/staging --server 10.0.1.11
        helix-infra init production
        helix-infra init production -i inventory/production
      """)

  @Argument(help: "Name of the cluster.")
  var name = "k3s"

  @Option(
    help: ArgumentHelp(
      "Adopt the cluster on the hosts that match this Ansible host pattern.", valueName: "pattern"),
    completion: HostCompletion.patterns)
  var limit: String?

  @OptionGroup var new: NewClusterOptions
  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var common: CommonOptions

  func validate() throws {
    guard limit == nil || !new.isRequested else {
      throw ValidationError(
        "--limit applies only to a running cluster, and cannot be used with --server")
    }
  }

  func run() async throws {
    try await Console(common).reportingErrors { console in
      if new.isRequested {
        return try new.writeProject(named: name, inventory, invocation, console)
      }
      try await adopt(console)
    }
  }

  private func adopt(_ console: Console) async throws {
    if let problem = NewInventory.problem(ofName: name) { throw Diagnostics(problem) }
    let source = inventory.selection.source
    let separation = ClusterSeparation(source: source, invocation)
    try separation?.check()
    if let conflict = inventory.selection.clusterFileConflict { throw conflict }
    if source == InventorySelection.defaultDirectory,
      try DiskSourceReader().names(in: source) == nil
    {
      let problem = Diagnostic(
        "init needs the servers of a new cluster, or the inventory of a running one",
        reason: "\(source)/ does not exist",
        remedy: "list the addresses of new servers after --server, or select an inventory with -i")
      throw Diagnostics(problem)
    }
    let vault = try inventory.vault.vault()
    let hosts = try Project.inventory(source, extraVariables: inventory.extraVars, vault: vault)
    guard hosts.cluster == nil else {
      throw Diagnostic(
        "\(AdoptedProject.clusterFile(of: hosts)) already exists",
        reason: "init does not overwrite an existing cluster configuration",
        remedy:
          "select the hosts of another cluster with --limit, or compare the file with its cluster: \(planCommand(for: source))"
      )
    }
    let project = try AdoptedProject(
      try await observe(hosts, separation, console), named: name, in: hosts)
    if let key = project.key { console.writeOutput(NewClusterOptions.text(about: key)) }
    console.report(inventory.selection.warnings + project.notes)
    try project.validate(extraVariables: inventory.extraVars, catalogue: .all, vault: vault)
    let (paths, warnings) = try project.write()
    console.writeOutput(paths.map { "Wrote \($0).\n" }.joined())
    console.report(warnings)
    if let warning = inventory.selection.clusterFileWarning(hostsFiles: hosts.hostsFiles) {
      console.report([warning])
    }
    console.writeOutput("Next: \(console.commands.line(of: planCommand(for: source)))\n")
  }

  private func observe(_ hosts: Inventory, _ separation: ClusterSeparation?, _ console: Console)
    async throws -> RunningCluster
  {
    let hosts = AdoptedProject.withConnectionProblems(hosts)
    let selected = try limit.map {
      Set(try HostSelection.read($0, in: hosts, checksClusterNodes: true).names)
    }
    let names = hosts.hosts.filter(\.connectionProblems.isEmpty).map(\.name).filter {
      selected?.contains($0) != false
    }
    let connections = try await HostConnections(hosts, only: Set(names), connection.settings())
    let observation = try await connections.observe(
      Dictionary(names.map { ($0, RunningCluster.requests) }) { first, _ in first },
      Progress(console), followUp: RunningCluster.followUpRequests)
    do {
      return try RunningCluster(hosts, observation, limit: selected)
    } catch let found as RunningCluster.SeveralClusters {
      throw Failure(.failed, separation?.diagnostics(for: found, in: hosts) ?? [found.diagnostic])
    } catch let refusal as RunningCluster.Refusal {
      throw Failure(.refused, refusal.diagnostics)
    }
  }

  /// The command line to suggest for another directory.
  ///
  /// Inline extra variables are omitted, because they may be secret.
  private var invocation: InitInvocation {
    let valued: [(String, [String?])] = [
      ("--server", new.server), ("--agent", new.agent), ("--user", [new.user]),
      ("--k3s-version", [new.k3sVersion]), ("--vip", [new.vip]),
      ("-e", inventory.extraVars.filter { $0.hasPrefix("@") }),
      ("--vault-id", inventory.vault.identities),
      ("--vault-password-file", inventory.vault.passwordFiles),
    ]
    let flags: [(String, Bool)] = [
      ("--accept-new-host-keys", connection.acceptNewHostKeys), ("--ask-pass", connection.askPass),
      ("--ask-become-pass", connection.askBecomePass), ("--ask-vault-pass", inventory.vault.asks),
    ]
    let options: [String] = valued.flatMap { option, values in
      values.compactMap(\.self).flatMap { [option, $0] }
    }
    return InitInvocation(name: name, limit: limit, options: options + flags.filter(\.1).map(\.0))
  }

  private func planCommand(for source: String) -> FixCommand {
    .plan.inventory(InventorySelection(nil).source == source ? nil : source)
  }
}

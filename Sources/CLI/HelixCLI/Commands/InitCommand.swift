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

      Otherwise, reads how k3s runs on the inventory's hosts, and writes cluster.yaml, host \
      variables, a playbook and the cluster's secrets. Does not change any host or overwrite any \
      file. Run plan afterwards to see what apply would change.

      Unless .sops.yaml exists, also writes SOPS rules for secrets/ and manifests/. They use your age \
      key, which init generates in ~/.config/sops/age/keys.txt if you have none.

      Examples:
        helix-infra init home --server 10.0.0.11 --agent 10.0.0.21 10.0.0.22
        helix-infra init home --server 10.0.0.11 10.0.0.12 10.0.0.13 --vip 10.0.0.10
        helix-infra init production
        helix-infra init production -i inventory/production
      """)

  @Argument(help: "Name of the cluster.")
  var name = "k3s"

  @OptionGroup var new: NewClusterOptions
  @OptionGroup var inventory: InventoryOptions
  @OptionGroup(title: HelpSections.ssh) var connection: ConnectionOptions
  @OptionGroup var common: CommonOptions

  func run() async throws {
    try await Console(common).reportingErrors { console in
      if new.isRequested { return try new.writeProject(named: name, inventory, console) }
      try await adopt(console)
    }
  }

  private func adopt(_ console: Console) async throws {
    if let problem = NewInventory.problem(ofName: name) { throw Diagnostics(problem) }
    if let conflict = inventory.selection.clusterFileConflict { throw conflict }
    let source = inventory.selection.source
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
        remedy: "compare the file with the running cluster: \(planCommand(for: source))")
    }
    let project = try AdoptedProject(try await observe(hosts, console), named: name, in: hosts)
    if let key = project.key { console.writeOutput(NewClusterOptions.text(about: key)) }
    console.report(inventory.selection.warnings + project.notes)
    try project.validate(extraVariables: inventory.extraVars, catalogue: .all, vault: vault)
    for path in try project.write() { console.writeOutput("Wrote \(path).\n") }
    if let warning = inventory.selection.clusterFileWarning(hostsFiles: hosts.hostsFiles) {
      console.report([warning])
    }
    console.writeOutput("Next: \(planCommand(for: source))\n")
  }

  private func observe(_ hosts: Inventory, _ console: Console) async throws -> RunningCluster {
    let hosts = AdoptedProject.withConnectionProblems(hosts)
    let names = hosts.hosts.filter(\.connectionProblems.isEmpty).map(\.name)
    let connections = try await HostConnections(hosts, only: Set(names), connection.settings())
    let observation = try await connections.observe(
      Dictionary(names.map { ($0, RunningCluster.requests) }) { first, _ in first },
      Progress(console), followUp: RunningCluster.followUpRequests)
    do {
      return try RunningCluster(hosts, observation)
    } catch let refusal as RunningCluster.Refusal {
      throw Failure(.refused, refusal.diagnostics)
    }
  }

  private func planCommand(for source: String) -> String {
    let isDefault = InventorySelection(nil).source == source
    return "helix-infra plan" + (isDefault ? "" : " -i \(shellQuoted(source))")
  }
}

import FoundationEssentials
import HelixAWS
package import HelixApp
package import HelixModel
package import HelixSecrets
import HelixSpec

/// The inventory that an EC2 target would have in a failover, with placeholder machines.
///
/// It is read without writing a file or contacting a host.
struct TargetPreview {
  let target: FailoverTarget
  let home: Inventory
  let inventory: Inventory
  private let path: String
  private let reader: DiskSourceReader

  /// - Throws: the errors in the target's inventory.
  init(_ target: FailoverTarget, beside home: Inventory, vault: AnsibleVault?) throws {
    let file = TargetHostsFile(target.name, beside: home)
    let machines = target.exampleMachines
    let text = try file.text(machines, for: .failover)
    let reader = DiskSourceReader(vault: vault, unsaved: [file.path: text])
    let inventory = try target.attributingErrors {
      try Project.inventory(file.path, reader: reader)
    }
    try file.requireNodes(machines, in: inventory)
    self.target = target
    self.home = home
    self.inventory = inventory
    self.reader = reader
    path = file.path
  }

  /// The warnings about the values in the target's `k3s` section, which only the target's inventory contains.
  var overrideWarnings: [Diagnostic] {
    let file: String = target.target.name.location.file
    return inventory.warnings.filter { $0.location?.file == file && !home.warnings.contains($0) }
  }

  /// Loads the preparation playbook; nil if the target has none.
  func preparation(_ request: PlanRequest, _ catalogue: Catalogue) throws -> Project? {
    try target.preparation(request, hostsFile: path, catalogue, reader: reader)
  }
}

extension FailoverTarget {
  fileprivate var exampleMachines: [TargetMachine] {
    var machines: [TargetMachine] = []
    for role in TargetMachine.Role.allCases {
      for index in 0..<(role == .server ? target.servers : target.agents) {
        var machine = exampleServer
        machine.role = role
        machine.id = "\(name)-\(role.rawValue)-\(index + 1)"
        machine.publicName = machine.publicName.replacing(
          "192-0-2-1", with: "192-0-2-\(machines.count + 1)")
        machines.append(machine)
      }
    }
    return machines
  }

  /// Loads the preparation playbook for the hosts in a hosts file; nil if the target has none.
  func preparation(
    _ request: PlanRequest, hostsFile: String, _ catalogue: Catalogue, reader: DiskSourceReader
  ) throws -> Project? {
    guard let playbook = target.preparationPlaybook else { return nil }
    guard FileManager.default.fileExists(atPath: playbook.value) else {
      throw Diagnostic(
        "the preparation playbook \"\(playbook.value)\" does not exist",
        reason: "paths in aws.yaml are relative to the working directory",
        remedy: "create the playbook, or correct the path", at: playbook.location)
    }
    if try reader.isDirectory(at: playbook.value) {
      throw Diagnostic(
        "the preparation playbook \"\(playbook.value)\" is a directory",
        reason: "prepare names one playbook", remedy: "add the name of the file",
        at: playbook.location)
    }
    let own = request.selecting(playbook: playbook.value, inventory: hostsFile)
    let project = try attributingErrors {
      try Project.load(own, catalogue: catalogue, reader: reader)
    }
    for case .role(let call) in project.plays.flatMap(\.items) {
      throw Diagnostic(
        "the preparation playbook of target \(name) applies the role \(call.role)",
        reason: "it runs before the cluster is restored, so it must not install or use k3s",
        remedy: "set prepare in aws.yaml to a playbook without built-in roles", at: call.location)
    }
    return project
  }

  /// Names the target in errors about files that may be valid for the primary site.
  fileprivate func attributingErrors<Loaded>(_ load: () throws -> Loaded) throws -> Loaded {
    do {
      return try load()
    } catch let errors as Diagnostics {
      var problems = errors.all
      let context =
        "this applies to the instances of target \(name), see docs/guides/failover-targets.md"
      for index in problems.indices {
        problems[index].reason = errors.all[index].reason.map { "\($0); \(context)" } ?? context
      }
      throw Diagnostics(problems)
    }
  }
}

extension Project {
  /// Validates the failover targets that have a preparation playbook, k3s overrides or a hook.
  ///
  /// - Returns: The warnings.
  package func validateFailoverTargets(
    _ catalogue: Catalogue, vault: AnsibleVault, environment: () throws -> ExtraEnvironment
  ) async throws -> [Diagnostic] {
    guard !inventory.isAtTarget, inventory.cluster != nil else { return [] }
    var problems: [Diagnostic] = []
    for spec in inventory.siteTargets
    where spec.preparationPlaybook != nil || !spec.k3s.entries.isEmpty || spec.hook != nil {
      do {
        let preview = try TargetPreview(
          FailoverTarget(spec.site, in: inventory), beside: inventory, vault: vault)
        let preparation = try preview.preparation(request, catalogue)
        problems += try TargetSettingChecks(preview, preparation: preparation).problems
        try await preparation?.checkAnsibleSyntax(environment: environment)
      } catch let problem as Diagnostic {
        problems.append(problem)
      } catch let errors as Diagnostics {
        problems += errors.all
      }
    }
    if problems.contains(where: { $0.severity == .error }) { throw Diagnostics(problems) }
    return problems
  }
}

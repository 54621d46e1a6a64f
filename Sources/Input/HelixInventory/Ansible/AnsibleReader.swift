internal import HelixModel
import HelixSpec
internal import HelixYAML

/// Reads the Ansible part of an inventory directory: the hosts files, group_vars/ and host_vars/.
struct AnsibleReader {
  private let inventorySource: InventorySource
  /// A playbook directory whose group_vars/ and host_vars/ also apply.
  private let playbookFolder: String?
  private let reader: any SourceReader
  private let extraVariables: Mapping
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []
  /// The errors of each host, which are also stored in the host's `connectionProblems`.
  ///
  /// These errors are fatal only if the run uses the host.
  private var hostProblems: [HostName: [Diagnostic]] = [:]
  private(set) var hostsFiles: [String] = []
  private(set) var localhostVariables = Mapping()
  private var undecryptedFiles: [HostName: UndecryptedFile] = [:]
  /// The output of `ansible-inventory`; nil if there is no dynamic inventory.
  private var inventoryOutput: InventoryOutput?

  private var folder: String { inventorySource.folder }

  init(
    _ inventorySource: InventorySource, besidePlaybooksIn playbooks: String? = nil,
    reader: any SourceReader, extraVariables: Mapping
  ) {
    self.inventorySource = inventorySource
    self.playbookFolder = playbooks
    self.reader = reader
    self.extraVariables = extraVariables
  }

  /// Returns the hosts and groups, or nil if a hosts file cannot be read.
  mutating func read() -> (hosts: [Host], groups: [HelixSpec.Group])? {
    var finder = HostsFileFinder(reader: reader)
    hostsFiles = finder.paths(of: inventorySource)
    problems += finder.problems
    warnings += finder.warnings
    guard problems.isEmpty else { return nil }
    guard var draft = inventoryDraft() else { return nil }
    guard !draft.hasTooManyHosts else {
      problems += draft.problems
      return nil
    }
    draft.reconcile()
    problems += draft.problems
    warnings += draft.warnings
    var (groupFiles, hostFiles): ([[String: FileVariables]], [[String: FileVariables]]) = ([], [])
    for folder in inventorySource.variableFolders + [playbookFolder].compactMap(\.self) {
      var files = VariableFileLoader(in: folder, reader: reader)
      groupFiles.append(files.variables(in: "group_vars", known: draft.groupNames))
      hostFiles.append(
        files.variables(in: "host_vars", known: draft.hostNames.map(\.rawValue)))
      problems += files.problems
      warnings += files.warnings
      for host in draft.hostNames + [.controller] where !files.undecryptedFiles.isEmpty {
        let owners =
          ["host_vars/\(host)"] + draft.groupsByPrecedence(of: host).map { "group_vars/\($0)" }
        undecryptedFiles[host] =
          undecryptedFiles[host] ?? owners.compactMap { files.undecryptedFiles[$0] }.first
      }
    }
    var precedence = VariablePrecedence(
      draft: draft, groupFiles: groupFiles, hostFiles: hostFiles)
    // The implicit localhost has the variables of `all` (Ansible's "Implicit 'localhost'").
    localhostVariables =
      undecryptedFiles[.controller]?.variables ?? precedence.variables(of: .controller)
    var hosts = draft.hostNames.compactMap { host($0, in: draft, &precedence) }
    let groups = draft.groupNames.compactMap { draft.groups[$0] }.map { parsed -> HelixSpec.Group in
      var group = HelixSpec.Group(
        name: parsed.name, children: parsed.children, hosts: parsed.hosts, location: parsed.location
      )
      group.variables = parsed.variables
      group.priority = parsed.priority
      return group
    }
    hostProblems = undecryptedFiles.mapValues(\.problems)
    checkHostNames(hosts)
    readConnections(of: &hosts, in: groups)
    return (hosts, groups)
  }

  /// Returns the inventory-wide errors and the errors of all cluster nodes.
  ///
  /// Node errors are included because every cluster command uses the nodes.
  func problems(withNodesOf inventory: Inventory) -> [Diagnostic] {
    let nodes = (inventory.cluster?.k3s.servers ?? []) + (inventory.cluster?.k3s.agents ?? [])
    return problems + nodes.flatMap { hostProblems[$0] ?? [] }
  }

  private func host(
    _ name: HostName, in draft: InventoryDraft, _ precedence: inout VariablePrecedence
  ) -> Host? {
    guard let known = draft.hosts[name] else { return nil }
    return Host(
      name: name, connection: Connection(address: name.rawValue),
      groups: ([InventoryDraft.all] + draft.groupsByPrecedence(of: name)).sorted(),
      variables: undecryptedFiles[name]?.variables ?? precedence.variables(of: name),
      location: known.location)
  }

  /// Resolves each host's connection settings.
  ///
  /// This must run last, because a template can refer to any host's variables.
  private mutating func readConnections(of hosts: inout [Host], in groups: [HelixSpec.Group]) {
    var inventory = Inventory(hosts: hosts, groups: groups)
    inventory.localhostVariables = localhostVariables
    let names = SharedVariables(inventory, folder: folder, extraVariables: extraVariables)
    let templates = ConnectionTemplates(names, reader: reader)
    var defaults = Mapping()
    do throws(Diagnostic) {
      let configuration = try AnsibleConfiguration(reader)
      defaults = configuration.variables
      warnings += configuration.warnings
    } catch {
      problems.append(error)
    }
    for position in hosts.indices {
      let (variables, renderingProblems) = templates.renderVariables(hosts[position])
      var connection = ConnectionReader(
        host: hosts[position].name, variables: variables, defaults: defaults)
      hosts[position].connection = connection.connection()
      let host = hosts[position].name
      let own =
        hostProblems[host, default: []]
        + connection.problems.map { attributedDiagnostic($0, at: host) }
      hostProblems[host] = own
      hosts[position].connectionProblems =
        own + renderingProblems.map { attributedDiagnostic($0, at: host) }
      warnings += connection.warnings.map { attributedDiagnostic($0, at: host) }
    }
  }

  // MARK: - The hosts file

  /// Merges the hosts files in order, using `ansible-inventory` if any of them is a dynamic inventory.
  private mutating func inventoryDraft() -> InventoryDraft? {
    let programs = DynamicInventory(reader: reader)
    problems += hostsFiles.compactMap(programs.unreadableSourceProblem)
    guard problems.isEmpty else { return nil }
    guard !hostsFiles.contains(where: programs.isDynamic) else {
      return dynamicInventoryDraft(programs)
    }
    var draft = InventoryDraft()
    for file in hostsFiles {
      do throws(Diagnostic) {
        guard let text = try reader.text(of: file),
          let next = self.draft(from: text, of: file, after: draft)
        else { return nil }
        draft = next
      } catch {
        problems.append(error)
        return nil
      }
    }
    return draft
  }

  private mutating func dynamicInventoryDraft(_ programs: DynamicInventory) -> InventoryDraft? {
    do throws(Diagnostic) {
      let inventoryOutput = try programs.output(of: hostsFiles)
      self.inventoryOutput = inventoryOutput
      warnings += inventoryOutput.warnings.map {
        Diagnostic($0, at: .source(firstFileLocation), severity: .warning)
      }
      var inventory = YAMLInventory(InventoryDraft())
      do {
        inventory.read(try programs.inventory(from: inventoryOutput, of: hostsFiles))
      } catch {
        problems += error.all
        return nil
      }
      guard !inventory.draft.hostNames.isEmpty else {
        throw Diagnostic(
          "ansible-inventory returned no hosts",
          reason: "it read \(hostsFiles.joined(separator: ", "))",
          remedy: "check the output of: \(.shell(inventoryOutput.source))",
          at: .source(firstFileLocation))
      }
      return inventory.draft
    } catch {
      problems.append(error)
      return nil
    }
  }

  private func attributedDiagnostic(_ problem: Diagnostic, at host: HostName) -> Diagnostic {
    guard let inventoryOutput else { return problem }
    return DynamicInventory.attributedDiagnostic(
      problem, at: host, in: inventoryOutput, of: hostsFiles)
  }

  private var firstFileLocation: SourceLocation {
    SourceLocation(file: hostsFiles.first ?? folder)
  }

  private mutating func draft(
    from text: String, of path: String, after draft: InventoryDraft
  ) -> InventoryDraft? {
    do {
      guard HostsFileFinder.isYAML(path) else {
        var inventory = INIInventory(file: path, draft)
        inventory.read(text)
        return inventory.draft
      }
      guard let document = try YAMLReader.readOne(text, file: path) else {
        problems.append(
          Diagnostic(
            "\(path) is empty", reason: "this file must list the inventory's hosts",
            remedy: "add the group \"all:\" and list the hosts under \"hosts:\"",
            at: SourceLocation(file: path)))
        return nil
      }
      var inventory = YAMLInventory(draft)
      inventory.read(document)
      return inventory.draft
    } catch {
      problems += Diagnostics(of: error).all
    }
    return nil
  }

  // MARK: - Checks

  /// Reports host names that are invalid or differ only in case.
  private mutating func checkHostNames(_ hosts: [Host]) {
    var byName: [String: Host] = [:]
    for host in hosts {
      if !host.name.rawValue.allSatisfy({ $0.isLetter || $0.isNumber || "-_.:".contains($0) }) {
        var problem = Diagnostic(
          "invalid host name \"\(host.name)\"",
          reason: "a host name can contain only letters, digits, dots, dashes and underscores",
          remedy: host.name.missingColonsRemedy
            ?? "correct the name, and set the host's address in ansible_host", at: host.location)
        problem = attributedDiagnostic(problem, at: host.name)
        hostProblems[host.name, default: []].append(problem)
        // An invalid name may be a mistyped line, so warn even if no play uses the host.
        problem.severity = .warning
        warnings.append(problem)
      }
      if let first = byName[host.name.rawValue.lowercased()] {
        hostProblems[host.name, default: []].append(
          Diagnostic(
            "\"\(host.name)\" and \"\(first.name)\" differ only in case",
            reason: "host and node names are not case-sensitive",
            remedy: "rename one of them", at: host.location))
      }
      byName[host.name.rawValue.lowercased()] = host
    }
  }
}

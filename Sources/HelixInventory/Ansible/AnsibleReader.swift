internal import HelixModel
import HelixSpec
internal import HelixYAML

/// Reads the Ansible part of an inventory folder: the hosts file, group_vars/ and host_vars/.
struct AnsibleReader {
  /// Names that say that a file lists hosts; one with another name is looked into.
  static let hostsFiles =
    ["hosts", "inventory"].flatMap { ["\($0).yaml", "\($0).yml", "\($0).ini", $0] }

  private let inventorySource: InventorySource
  /// The folder of a playbook whose group_vars/ and host_vars/ are used too.
  private let playbooks: String?
  private let reader: any SourceReader
  private let extraVariables: Mapping
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []
  private(set) var hostsFiles: [String] = []
  /// What `ansible-inventory` made of the hosts files; nil where all of them are read here.
  private var answer: InventoryAnswer?

  private var folder: String { inventorySource.folder }

  init(
    _ inventorySource: InventorySource, besidePlaybooksIn playbooks: String? = nil,
    reader: any SourceReader, extraVariables: Mapping
  ) {
    self.inventorySource = inventorySource
    self.playbooks = playbooks
    self.reader = reader
    self.extraVariables = extraVariables
  }

  /// The hosts and groups; nil when a hosts file could not be read at all.
  mutating func read(names: [String]) -> (hosts: [Host], groups: [HelixSpec.Group])? {
    hostsFiles = hostsFiles(among: names).map { "\(folder)/\($0)" }
    guard !hostsFiles.isEmpty else { return nil }
    guard var draft = inventoryDraft() else { return nil }
    draft.reconcile()
    problems += draft.problems
    warnings += draft.warnings
    var (groupFiles, hostFiles): ([[String: FileVariables]], [[String: FileVariables]]) = ([], [])
    for folder in [folder, playbooks].compactMap(\.self) {
      var files = VariableFiles(in: folder, reader: reader)
      groupFiles.append(files.variables(in: "group_vars", known: draft.groupNames))
      hostFiles.append(
        files.variables(in: "host_vars", known: draft.hostNames.map(\.rawValue)))
      problems += files.problems
      warnings += files.warnings
    }
    var precedence = VariablePrecedence(
      draft: draft, groupFiles: groupFiles, hostFiles: hostFiles)
    var hosts = draft.hostNames.compactMap { host($0, in: draft, &precedence) }
    let groups = draft.groupNames.compactMap { draft.groups[$0] }.map {
      HelixSpec.Group(
        name: $0.name, children: $0.children, hosts: $0.hosts, location: $0.location)
    }
    readConnections(of: &hosts, in: groups)
    checkNames(hosts)
    return (hosts, groups)
  }

  private func host(
    _ name: HostName, in draft: InventoryDraft, _ precedence: inout VariablePrecedence
  ) -> Host? {
    guard let known = draft.hosts[name] else { return nil }
    return Host(
      name: name, connection: Connection(address: name.rawValue),
      groups: ([InventoryDraft.all] + draft.groupsByPrecedence(of: name)).sorted(),
      variables: precedence.variables(of: name), location: known.location)
  }

  /// Comes last, because a template may name the variables of every host.
  private mutating func readConnections(of hosts: inout [Host], in groups: [HelixSpec.Group]) {
    let names = SharedVariables(
      Inventory(hosts: hosts, groups: groups), folder: folder, extraVariables: extraVariables)
    let templates = ConnectionTemplates(names, reader: reader)
    var defaults = Mapping()
    do { defaults = try AnsibleConfiguration(reader).variables } catch { problems.append(error) }
    for position in hosts.indices {
      let (variables, renderingProblems) = templates.rendered(hosts[position])
      var connection = ConnectionReader(
        host: hosts[position].name, variables: variables, defaults: defaults)
      hosts[position].connection = connection.connection()
      let host = hosts[position].name
      hosts[position].connectionProblems = renderingProblems.map { placed($0, at: host) }
      problems += connection.problems.map { placed($0, at: host) }
      warnings += connection.warnings.map { placed($0, at: host) }
    }
  }

  // MARK: - The hosts file

  /// What Ansible takes for no inventory: INVENTORY_IGNORE_EXTS.
  private static let ignoredEndings = [
    ".bak", ".cfg", ".md", ".orig", ".pyc", ".pyo", ".retry", ".rpm", ".rst", ".swp", ".txt", "~",
  ]

  /// What Ansible would read, in the order in which it merges it, without our own files.
  private static func sources(among names: [String]) -> [String] {
    names.filter { name in
      !TypedDocuments.names.contains(name) && !["group_vars", "host_vars"].contains(name)
        && !name.hasPrefix("hosts-") && !ignoredEndings.contains(where: name.hasSuffix)
    }.sorted()
  }

  private mutating func hostsFiles(among names: [String]) -> [String] {
    if let named = inventorySource.hostsFile { return [named] }
    let files = Self.sources(among: names).filter { !reader.isFolder("\(folder)/\($0)") }
    let isNamed = files.contains(where: Self.hostsFiles.contains)
    let found = files.filter { !isNamed || Self.hostsFiles.contains($0) || listsHosts($0) }
    guard !found.isEmpty else {
      problems.append(
        Diagnostic(
          "\(folder)/hosts.yaml does not exist",
          reason: "this file must list the inventory's hosts",
          remedy: "create it, or select another directory or file with --inventory",
          at: SourceLocation(file: "\(folder)/hosts.yaml")))
      return []
    }
    let programs = InventoryPrograms(reader: reader)
    for name in files where !found.contains(name) {
      guard var obstacle = programs.obstacle(in: "\(folder)/\(name)") else { continue }
      obstacle.severity = .warning
      warnings.append(obstacle)
    }
    for name in found where found.count > 1 && name.hasSuffix(".ini") {
      warnings.append(
        Diagnostic(
          "Ansible before 2.19 does not read \(name) in an inventory directory",
          reason: "those versions would not see the hosts in this file",
          remedy: "rename it to \(name.dropLast(4))",
          at: SourceLocation(file: "\(folder)/\(name)"), severity: .warning))
    }
    return found
  }

  /// Whether a file beside a hosts file is another one: groups that have hosts or children.
  private func listsHosts(_ name: String) -> Bool {
    let path = "\(folder)/\(name)"
    guard !InventoryPrograms(reader: reader).isProgram(path) else { return true }
    guard let text = (try? reader.text(of: path)) ?? nil else { return false }
    guard [".yaml", ".yml", ".json"].contains(where: name.hasSuffix) else {
      return name.hasSuffix(".ini")
    }
    let groups = (try? YAMLReader.readOne(text, file: path))?.mapping?.entries ?? []
    return groups.contains { group in
      ["hosts", "children"].contains { group.value.mapping?[$0]?.mapping != nil }
    }
  }

  /// All hosts files read one after the other; by `ansible-inventory`, where one of them is a program.
  private mutating func inventoryDraft() -> InventoryDraft? {
    let programs = InventoryPrograms(reader: reader)
    problems += hostsFiles.compactMap(programs.obstacle)
    guard problems.isEmpty else { return nil }
    guard !hostsFiles.contains(where: programs.isProgram) else { return answeredDraft(programs) }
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

  private mutating func answeredDraft(_ programs: InventoryPrograms) -> InventoryDraft? {
    do throws(Diagnostic) {
      let answer = try programs.answer(of: hostsFiles)
      self.answer = answer
      warnings += answer.warnings.map { Diagnostic($0, at: .source(top), severity: .warning) }
      var inventory = YAMLInventory(InventoryDraft())
      do {
        inventory.read(try programs.inventory(from: answer, of: hostsFiles))
      } catch {
        problems += error.all
        return nil
      }
      guard !inventory.draft.hostNames.isEmpty else {
        throw Diagnostic(
          "ansible-inventory returned no hosts",
          reason: "it read \(hostsFiles.joined(separator: ", "))",
          remedy: "check the output of: \(answer.source)", at: .source(top))
      }
      return inventory.draft
    } catch {
      problems.append(error)
      return nil
    }
  }

  private func placed(_ problem: Diagnostic, at host: HostName) -> Diagnostic {
    guard let answer else { return problem }
    return InventoryPrograms.placed(problem, at: host, in: answer, of: hostsFiles)
  }

  private var top: SourceLocation {
    SourceLocation(file: hostsFiles.first ?? folder)
  }

  private mutating func draft(
    from text: String, of path: String, after draft: InventoryDraft
  ) -> InventoryDraft? {
    do {
      guard [".yaml", ".yml", ".json"].contains(where: path.hasSuffix) else {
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

  /// Host and node names are not case-sensitive.
  private mutating func checkNames(_ hosts: [Host]) {
    var byName: [String: Host] = [:]
    for host in hosts {
      if let first = byName[host.name.rawValue.lowercased()] {
        problems.append(
          Diagnostic(
            "\"\(host.name)\" and \"\(first.name)\" differ only in case",
            reason: "host and node names are not case-sensitive",
            remedy: "rename one of them", at: host.location))
      }
      byName[host.name.rawValue.lowercased()] = host
    }
  }
}

import FoundationEssentials
package import HelixAdoption
package import HelixModel
import HelixSOPS
import HelixSSH
package import HelixSecrets
package import HelixSpec

/// The project files that `init` writes to adopt a running cluster.
package struct AdoptedProject {
  package private(set) var notes: [Diagnostic]
  private(set) var files: [(path: String, text: String)] = []
  private(set) var additions: [(path: String, text: String)] = []
  /// The age key for the new `.sops.yaml`, or nil if that file is not created.
  package let key: UserAgeKey?
  private let secrets: NewSecrets
  private let inventory: Inventory

  /// Returns the path of the cluster.yaml that belongs to an inventory.
  package static func clusterFile(of inventory: Inventory) -> String {
    path("cluster.yaml", in: inventory)
  }

  private static func path(_ name: String, in inventory: Inventory) -> String {
    inventory.directory == "." ? name : "\(inventory.directory)/\(name)"
  }

  /// Records SSH setting errors in each host's `connectionProblems`, so that only the affected hosts are skipped.
  package static func withConnectionProblems(_ inventory: Inventory) -> Inventory {
    var checked = inventory
    for (index, host) in inventory.hosts.enumerated() where host.connectionProblems.isEmpty {
      checked.hosts[index].connectionProblems = ConnectionCheck.problems(of: [host])
        .filter { $0.severity == .error }
    }
    return checked
  }

  /// Prepares the files without writing them, and generates the user's age key if it is needed.
  package init(_ cluster: RunningCluster, named name: String, in inventory: Inventory) throws {
    let (key, keyWarnings) = try Self.ageKeyForNewSOPSConfig()
    self.key = key
    var description = ClusterDescription(cluster)
    if !RepositoryClusters(selecting: inventory.directory).isShared,
      let secrets = try? NewSecrets(description.secrets, recipient: key?.recipient)
    {
      self.secrets = secrets
    } else {
      // Prefix the names, because all clusters read the plaintext files in secrets/. An error other than a name
      // conflict is thrown again here.
      description = ClusterDescription(cluster, secretPrefix: "\(name)-")
      secrets = try NewSecrets(description.secrets, cluster: name, recipient: key?.recipient)
    }
    self.inventory = inventory
    notes = description.notes + keyWarnings + secrets.warnings
    let playbook = try playbookPath(name)
    let prefix = Self.pathPrefix(from: inventory.directory)
    files.append(
      (
        Self.clusterFile(of: inventory),
        description.clusterFile(named: name, playbook: prefix + playbook)
          + secrets.clusterSection(pathPrefix: prefix)
      ))
    if try DiskSourceReader().text(of: playbook) != description.playbook {
      files.append((playbook, description.playbook))
    }
    for variable in description.hostVariables { try add(variable) }
    if let key { files.append((ProjectSOPSRules.file, ProjectSOPSRules.text(for: key.recipient))) }
  }

  /// Returns the age key for a new `.sops.yaml`, or nil if the repository already uses SOPS.
  ///
  /// If the key cannot be read or created, the result is nil and a warning.
  private static func ageKeyForNewSOPSConfig() throws -> (UserAgeKey?, [Diagnostic]) {
    guard try !AtomicFile.exists(NewSecrets.defaultSOPSFile),
      try SecretsContext(SecretsSpec(), isInteractive: false).config().config == nil
    else { return (nil, []) }
    do {
      return (try UserAgeKey.findOrCreate(), [])
    } catch let problem as Diagnostic {
      let warning = Diagnostic(
        "the secrets are stored in plaintext in \(NewSecrets.directory)/, where git ignores them",
        reason: problem.summary, remedy: problem.remedy, severity: .warning)
      return (nil, [warning])
    }
  }

  /// Validates the project by loading it as if its files were already written.
  package func validate(extraVariables: [String], catalogue: Catalogue, vault: AnsibleVault) throws
  {
    var unsaved = Dictionary(files.map { ($0.path, $0.text) }) { $1 }
    for (path, text) in additions {
      unsaved[path] = String(
        decoding: try AtomicFile(reading: path).appending(text).bytes, as: UTF8.self)
    }
    do throws(Diagnostics) {
      _ = try Project.load(
        PlanRequest(
          inventory: inventory.source ?? inventory.directory, playbooks: [],
          extraVariables: extraVariables),
        catalogue: catalogue, reader: DiskSourceReader(vault: vault, unsaved: unsaved))
    } catch {
      let outcome = Diagnostic(
        "init wrote nothing", reason: "the project would have the errors above",
        remedy: "correct the inventory or the settings on the nodes, and run init again; to set a"
          + " key of cluster.yaml, use the inventory variable helix_cluster")
      throw Diagnostics(error.all + [outcome])
    }
  }

  /// Writes the project files and returns their paths.
  ///
  /// If any write fails, the new files are removed.
  package func write() throws -> (paths: [String], warnings: [Diagnostic]) {
    try ProjectWriter.write(
      files, appending: additions, secrets: secrets,
      ignoring: [key?.file].compactMap(ProjectWriter.gitignorePattern))
  }

  /// Returns the path of the new playbook.
  ///
  /// If the working directory contains group_vars or host_vars, the playbook is placed in the working directory. The
  /// play then gets the same connection variables that `init` used.
  private func playbookPath(_ name: String) throws(Diagnostic) -> String {
    let file = "helix-\(name).yaml"
    for variables in ["group_vars", "host_vars"] where inventory.directory != "." {
      if try DiskSourceReader().names(in: variables) != nil { return file }
    }
    return "playbooks/\(file)"
  }

  /// Returns the relative path from the inventory's parent directory to the working directory.
  ///
  /// Paths in cluster.yaml are relative to the inventory's parent directory.
  static func pathPrefix(from directory: String) -> String {
    guard directory != "." else { return "" }
    let working = URL(
      filePath: FileManager.default.currentDirectoryPath, directoryHint: .isDirectory)
    let parent = URL(filePath: "\(directory)/..", relativeTo: working).absoluteURL.standardized
    let start = parent.resolvingSymlinksInPath().pathComponents
    let end = working.resolvingSymlinksInPath().pathComponents
    let shared = zip(start, end).prefix { $0 == $1 }.count
    let steps = start.dropFirst(shared).map { _ in ".." } + end.dropFirst(shared)
    return steps.map { "\($0)/" }.joined()
  }

  private mutating func add(_ variable: ClusterDescription.HostVariable) throws(Diagnostic) {
    // Do not override an existing `k3s_config` variable, because the user's own playbooks may depend on it.
    if let entry = inventory.host(variable.host)?.variables.entry("k3s_config") {
      guard variable.keys.contains(where: { entry.value.mapping?[$0] == nil }) else { return }
      return skip(variable, reason: "\(entry.keyLocation) already sets k3s_config for it")
    }
    let stem = Self.path("host_vars/\(variable.host)", in: inventory)
    switch try HostVariablesFile(stem: stem, addition: variable.text) {
    case .new(let path): files.append((path, variable.text))
    case .existing(let path): additions.append((path, variable.text))
    case .unwritable(let path, let reason):
      skip(variable, reason: "init cannot extend \(path), because \(reason)")
    }
  }

  private mutating func skip(_ variable: ClusterDescription.HostVariable, reason: String) {
    notes.append(
      Diagnostic(
        "the settings of \(variable.host) were not written", reason: reason,
        remedy:
          "before you plan, make sure that the host's variables include \(variable.inlineText)",
        severity: .warning))
  }
}

internal import HelixModel
import HelixSpec
internal import HelixYAML

/// Reads the files that have a schema (the "typed files"): cluster.yaml, linode.yaml and aws.yaml.
struct TypedDocumentReader {
  static let names = ["aws.yaml", "cluster.yaml", "linode.yaml"]

  private let inventorySource: InventorySource
  private let reader: any SourceReader
  private let extraVariables: Mapping
  private(set) var problems: [Diagnostic] = []

  private var folder: String { inventorySource.folder }

  init(_ inventorySource: InventorySource, reader: any SourceReader, extraVariables: Mapping) {
    self.inventorySource = inventorySource
    self.reader = reader
    self.extraVariables = extraVariables
  }

  /// Parses the typed files into an inventory whose hosts are already loaded.
  mutating func read(names: [String], into inventory: inout Inventory, checkingHosts: Bool) {
    checkFileNames(names, &inventory)
    inventory.warnings += ignoredDocumentWarnings
    problems += mergedClusterErrors
    if let document = readDocument("aws.yaml", AWSDocument.schema) {
      problems += AWSDocument.problems(document)
      inventory.warnings += AWSDocument.warnings(document)
      inventory.aws = AWSDocument.spec(document)
    }
    let target = TargetSettings(inventory)
    let overrides = clusterOverrides(inventory.hosts)
    let variables = SharedVariables(inventory, folder: folder, extraVariables: extraVariables)
    var templates = ClusterTemplates(inventory, names: variables, reader: reader)
    let cluster = readDocument("cluster.yaml", ClusterDocument.schema) { document in
      var document = overrides.map(document.overlaid) ?? document
      if checkingHosts, ClusterTemplates.containsTemplate(document) {
        document = templates.rendered(target?.removingAddresses(fromCluster: document) ?? document)
      }
      return target?.applied(toCluster: document) ?? document
    }
    if let document = cluster {
      let hostConfigs = checkingHosts ? templates.hostConfigs(document, at: target) : [:]
      let renderingProblems = templates.problems
      problems += renderingProblems
      inventory.omittedSettings = templates.omittedSettings.uniqued()
      if var checks = ClusterChecks(document, in: inventory, hostConfigs: hostConfigs) {
        checks.check(checkingHosts: checkingHosts)
        // Suppress further errors for values that failed to render.
        problems += checks.problems.filter { problem in
          !renderingProblems.contains { $0.location == problem.location }
        }
        inventory.warnings += checks.warnings
      }
      if let part = Fields(document)?.fields("manifests") {
        problems += ManifestsDocument.problems(part)
      }
      var manifests = SecretManifestReader(reader: reader)
      inventory.cluster = ClusterDocument.spec(document, in: inventory) {
        manifests.read($0.map(inventorySource.resolvePath))
      } resolvePath: {
        inventorySource.resolvePath($0)
      }
      inventory.cluster?.k3s.hostConfig = hostConfigs
      let files = K3sFilesReader(reader: reader, inventorySource: inventorySource)
        .files(in: document, problems: &problems)
      inventory.cluster?.k3s.files = files
      if let k3s = inventory.cluster?.k3s,
        let warning = InstallerVariableChecks(k3s, variables).warning(used: templates.usedVariables)
      {
        inventory.warnings.append(warning)
      }
      if let playbook = inventory.cluster?.playbook {
        inventory.cluster?.playbook = inventorySource.resolvePath(playbook)
      }
      if let secrets = inventory.cluster?.secrets {
        inventory.cluster?.secrets = secrets.resolvingPaths(from: inventorySource)
      }
      if let folder = inventory.cluster?.upgrade?.controller.manifests {
        inventory.cluster?.upgrade?.controller.manifests = inventorySource.resolvePath(folder)
      }
      var objects = ManifestFiles(reader: reader)
      inventory.cluster?.readManifests(with: &objects)
      inventory.cluster?.readControllerManifests(with: &objects)
      inventory.warnings += inventory.cluster.flatMap(CiliumChecks.init)?.warnings ?? []
      SecretManifestReader.suggestManifests(in: &problems, of: document)
      problems += inventory.cluster.map(SecretManifestReader.misplacedSecretProblems) ?? []
      inventory.warnings += manifests.warnings + objects.warnings
      problems += manifests.problems + objects.problems
    }
    if let document = readDocument("linode.yaml", LinodeDocument.schema) {
      problems += LinodeDocument.problems(document)
      var files = UserDataFiles(reader: reader)
      inventory.linode = LinodeDocument.spec(document) {
        files.read(inventorySource.resolvePath($0))
      }
      problems += files.problems
    }
    let startup: [Diagnostic] = checkingHosts ? StartupChecks(inventory)?.diagnostics ?? [] : []
    problems += startup.filter { $0.severity == .error }
    inventory.warnings += startup.filter { $0.severity != .error }
  }

  /// Returns the `helix_cluster` variable.
  ///
  /// The hosts file of another site uses this variable to override settings in cluster.yaml.
  private mutating func clusterOverrides(_ hosts: [Host]) -> YAMLNode? {
    let name = "helix_cluster"
    let entries = hosts.compactMap { $0.variables.entry(name) }
    guard let first = entries.first else { return nil }
    if let other = entries.first(where: { $0.value != first.value }) {
      problems.append(
        Diagnostic(
          "\(name) must have the same value on every host",
          reason: "it overrides cluster.yaml, which applies to the whole cluster",
          remedy: "set it once, in the vars of the group \"all\"", at: other.keyLocation))
    }
    return first.value
  }

  /// Parses a file and records its schema violations; returns the document even if it has violations.
  private mutating func readDocument(
    _ name: String, _ schema: Schema, filling fill: (YAMLNode) -> YAMLNode = { $0 }
  ) -> YAMLNode? {
    let path = "\(folder)/\(name)"
    do {
      guard let text = try reader.text(of: path) else { return nil }
      guard let document = try YAMLReader.readOne(text, file: path).map(fill) else {
        problems.append(
          Diagnostic(
            "\(path) is empty", remedy: "add the required keys, or remove the file",
            at: SourceLocation(file: path)))
        return nil
      }
      var check = SchemaValidator()
      check.check(document, is: schema, name: name)
      problems += check.problems
      return document
    } catch {
      problems += Diagnostics(of: error).all
    }
    return nil
  }

  /// An error for each later inventory source that belongs to another cluster.
  private var mergedClusterErrors: [Diagnostic] {
    guard inventorySource.parts.count > 1, let own = ClusterDirectory(folder, reader: reader) else {
      return []
    }
    return inventorySource.variableFolders.compactMap { ClusterDirectory($0, reader: reader) }
      .filter { $0.name != own.name }.map { other in
        Diagnostic(
          "the inventory combines the clusters \(own.name) and \(other.name)",
          reason: "the hosts in \(other.path)/ would get the settings and the token of \(own.name)",
          remedy: "select one directory with --inventory",
          at: SourceLocation(file: "\(other.path)/cluster.yaml"))
      }
  }

  /// A warning for each typed file that is ignored because it is outside the first inventory source's directory.
  private var ignoredDocumentWarnings: [Diagnostic] {
    inventorySource.variableFolders.filter { $0 != folder }
      .flatMap { other in Self.names.map { "\(other)/\($0)" } }.filter(reader.exists).map {
        Diagnostic(
          "\($0) is ignored",
          reason: "helix-infra reads it only next to the first inventory source",
          remedy: "move it to \(folder)/, or list its source first", at: SourceLocation(file: $0),
          severity: .warning)
      }
  }

  /// Returns whether a file is a playbook.
  ///
  /// An inventory in the repository root may share its directory with a playbook named cluster.yml.
  private func isPlaybook(_ path: String) -> Bool {
    guard let text = try? reader.text(of: path) else { return false }
    return (try? YAMLReader.readOne(text, file: path))?.list != nil
  }

  /// Reports misspelt file names, which would otherwise be ignored silently.
  private mutating func checkFileNames(_ found: [String], _ inventory: inout Inventory) {
    let read = inventory.hostsFiles.filter { $0.hasPrefix("\(folder)/") }.map {
      String($0.dropFirst(folder.count + 1))
    }
    let expected = Self.names + HostsFileFinder.names + ["group_vars", "host_vars"] + read
    for name in found
    where !expected.contains(name) && !name.hasPrefix(".") && !name.hasPrefix("hosts-")
      && !HostsFileFinder.isTemplate(name)
    {
      let place = SourceLocation(file: "\(folder)/\(name)")
      if name.hasSuffix(".yml"), Self.names.contains(name.dropLast(4) + ".yaml") {
        guard !isPlaybook(place.file) else { continue }
        problems.append(
          Diagnostic(
            "\(folder)/\(name) is ignored",
            reason: "helix-infra reads this file only with the extension .yaml",
            remedy: "rename it to \(name.dropLast(4)).yaml", at: place))
      } else if let nearest = nearestName(
        to: name, among: reader.isFolder(place.file) ? ["group_vars", "host_vars"] : expected)
      {
        inventory.warnings.append(
          Diagnostic(
            "\(folder)/\(name) is ignored", remedy: "did you mean \"\(nearest)\"?", at: place,
            severity: .warning))
      }
    }
  }
}

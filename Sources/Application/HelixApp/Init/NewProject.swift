package import HelixInventory
import HelixManifests
package import HelixModel
import HelixRollout
package import HelixSecrets
import HelixSpec
import HelixSystem

/// The project that `init` writes for a cluster that does not exist yet.
package struct NewProject {
  private static let schemaPath: String = ".schemas/cluster.json"
  private static let taskfilePaths: [String] = ["Taskfile.yml", "Taskfile.yaml"]

  private let inventory: NewInventory
  private let clusters: RepositoryClusters
  private let version: K3sVersion
  private let virtualIP: String?
  private var warnings: [Diagnostic] = []
  /// The key for the project's `.sops.yaml`; nil if that file already exists.
  package private(set) var key: UserAgeKey?

  /// Checks the working directory and validates the project, then finds or generates the user's age key.
  package init(
    _ inventory: NewInventory, in path: String?, version: String?, virtualIP: String?,
    vault: AnsibleVault, invocation: InitInvocation
  )
    throws
  {
    (self.inventory, self.version, self.virtualIP) = (
      inventory, try Self.version(version), virtualIP
    )
    clusters = RepositoryClusters(selecting: path ?? InventorySelection.defaultDirectory)
    try checkDirectory(invocation)
    // Also refuse an existing Taskfile.yaml, because the new Taskfile.yml would shadow it.
    let reserved: [String] = clusters.isDefault ? Self.taskfilePaths + [Self.schemaPath] : []
    try ProjectWriter.refuseExisting(files(secretsSection: "").map(\.path) + reserved)
    let unsaved = Dictionary(files(secretsSection: "").map { ($0.path, $0.text) }) { $1 }
    let reader = DiskSourceReader(vault: vault, unsaved: unsaved)
    warnings = try Project.inventory(directory, reader: reader).warnings
    if let (pods, services) = inventory.replacementNetworks {
      warnings.append(
        Diagnostic(
          "the cluster uses \(pods) for pods and \(services) for Services",
          reason: "a host is in the default networks of k3s",
          remedy: "check cluster-cidr and service-cidr in cluster.yaml before the first apply",
          severity: .warning))
    }
    if try !AtomicFile.exists(ProjectSOPSRules.file) { key = try UserAgeKey.findOrCreate() }
  }

  /// The inventory directory.
  package var directory: String { clusters.directory }

  /// The name that distinguishes the cluster's playbook and secrets; nil in the default directory.
  private var qualifier: String? { clusters.isDefault ? nil : inventory.name }
  private var tokenName: SecretName {
    SecretName(qualifier.map { "\($0)-k3s-token" } ?? "k3s-token")
  }
  private var agentTokenName: SecretName {
    SecretName(qualifier.map { "\($0)-agent-token" } ?? "agent-token")
  }
  private var playbookPath: String {
    qualifier.map { "playbooks/helix-\($0).yaml" } ?? PlanRequest.defaultPlaybook
  }
  private var pathPrefix: String {
    clusters.isDefault ? "" : AdoptedProject.pathPrefix(from: directory)
  }

  private func checkDirectory(_ invocation: InitInvocation) throws {
    let unused = ClusterDirectory.unusedPath(for: inventory.name, reader: DiskSourceReader())
    let remedy: Remedy =
      "give the new cluster its own directory: " + invocation.command(inventory: unused)
    guard ![".", "playbooks", NewSecrets.directory].contains(directory), !directory.hasPrefix("/"),
      !directory.contains(","),
      ![".yaml", ".yml", ".ini"].contains(where: { directory.hasSuffix($0) }),
      (try? DiskSourceReader().bytes(of: directory)) == nil
    else {
      throw Diagnostics(
        Diagnostic(
          "cannot write a new inventory to \"\(directory)\"",
          reason:
            "with --server, --inventory names one unused directory below the working directory",
          remedy: remedy))
    }
    if let other = LocalFile.names(in: directory).filter({ !$0.hasPrefix(".") }).min() {
      try RepositoryClusters(selecting: unused).refuseDuplicate(name: inventory.name)
      throw Diagnostic(
        "\(directory)/\(other) already exists",
        reason: "a new cluster needs an empty inventory directory; nothing was written",
        remedy: remedy)
    }
    try clusters.refuseDuplicate(name: inventory.name)
    try clusters.refuseNodes(at: inventory.addresses)
    if clusters.isDefault, let other = clusters.others.first {
      throw Diagnostic(
        "\(other.path)/cluster.yaml already exists",
        reason: "commands without --inventory would select the new cluster; nothing was written",
        remedy: remedy)
    }
  }

  private static func version(_ tag: String?) throws -> K3sVersion {
    // The stable channel of k3s is usually one minor version behind the latest (channel.yaml).
    guard let stable = KnownReleases.newest(ofMinor: K3sFlags.lastMinor - 1) else {
      throw Diagnostic("no stable k3s version is known", remedy: "report this as a bug")
    }
    guard let tag else { return stable }
    guard let version = K3sVersion(tag) else {
      throw Diagnostics(
        Diagnostic(
          "\"\(tag)\" is not a k3s version", reason: "nodes install one exact version",
          remedy: "use the full tag, for example --k3s-version \(stable)"))
    }
    return version
  }

  /// Generates the tokens and writes the project.
  package func write() throws -> (paths: [String], warnings: [Diagnostic]) {
    let secrets = try NewSecrets(
      [tokenName: .random(), agentTokenName: .random()], cluster: qualifier,
      recipient: key?.recipient)
    var files = files(secretsSection: secrets.clusterSection(pathPrefix: pathPrefix))
    if try !Self.taskfilePaths.contains(where: { try AtomicFile.exists($0) }) {
      files.append((Self.taskfilePaths[0], Self.taskfile))
    }
    if try !AtomicFile.exists(Self.schemaPath) {
      files.append((Self.schemaPath, (DocumentSchemas.schema(of: "cluster.yaml") ?? "") + "\n"))
    }
    if let key { files.append((ProjectSOPSRules.file, ProjectSOPSRules.text(for: key.recipient))) }
    let written = try ProjectWriter.write(files, secrets: secrets, ignoring: ignoredPatterns)
    return (written.paths, secrets.warnings + warnings + written.warnings)
  }

  private var ignoredPatterns: [String] {
    // The second pattern re-includes subdirectories, because Git does not look inside excluded directories.
    ["/secrets/**", "!/secrets/**/", "!/secrets/**/*.sops.yaml", "*.kubeconfig"]
      + [key?.file, HomeDirectory.path + "/.kube/"].compactMap(ProjectWriter.gitignorePattern)
  }

  private func files(secretsSection: String) -> [(path: String, text: String)] {
    [
      ("\(directory)/hosts.yaml", inventory.hostsFile),
      ("\(directory)/cluster.yaml", clusterFile + secretsSection),
      (playbookPath, Self.playbook),
    ]
  }

  /// Selects WireGuard for public addresses, because VXLAN is unauthenticated and the backend cannot change later.
  private var backendSetting: String {
    inventory.addresses.contains { IPAddress($0)?.isPublic == true }
      ? "\n    flannel-backend: wireguard-native" : ""
  }

  private var networkSettings: String {
    guard let (pods, services) = inventory.replacementNetworks else { return "" }
    return "\n    cluster-cidr: \(pods)\n    service-cidr: \(services)"
  }

  private var playbookSetting: String {
    clusters.isDefault ? "" : "\nplaybook: \(yamlText(pathPrefix + playbookPath))"
  }

  private var endpointSection: String {
    virtualIP.map { "\n  endpoint: { address: \(yamlText($0)) }" } ?? ""
  }

  private var clusterFile: String {
    """
    # yaml-language-server: $schema=../\(pathPrefix)\(Self.schemaPath)
    cluster: \(yamlText(inventory.name))\(playbookSetting)

    k3s:
      version: \(version)
      servers: server
      agents: agent
      token: { secret: \(tokenName.rawValue) }\(endpointSection)
      server-config:
        agent-token: { secret: \(agentTokenName.rawValue) }
        secrets-encryption: true\(backendSetting)\(networkSettings)

    kubeconfig: { path: \(KubectlConfig.defaultPath), merge: true }

    # To deploy the Kubernetes objects in manifests/, uncomment the next line, and add the role
    # \(ManifestsRole.role.name) to \(playbookPath).
    # manifests: { files: [\(pathPrefix)manifests] }

    """
  }

  private static let playbook = """
    - name: Install k3s
      hosts: server:agent
      become: true
      gather_facts: false
      roles:
        - \(RoleSpec.raspberryPi.name)
        - \(RoleSpec.k3s.name)

    """

  private static let taskfile = """
    # https://taskfile.dev
    version: "3"

    tasks:
      default:
        desc: List the available tasks
        silent: true
        cmds: [task --list]

      plan:
        desc: Show what apply would change
        cmds: ['helix-infra plan {{.CLI_ARGS}}']

      apply:
        desc: Plan, ask for approval, and apply the changes
        interactive: true
        cmds: ['helix-infra apply {{.CLI_ARGS}}']

      status:
        desc: Show the health of the cluster
        cmds: ['helix-infra status {{.CLI_ARGS}}']

      upgrade:
        desc: Upgrade over SSH to k3s.version in cluster.yaml, and apply any other changes
        interactive: true
        cmds: ['helix-infra apply {{.CLI_ARGS}}']

    """
}

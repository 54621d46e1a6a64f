package import HelixInventory
import HelixManifests
package import HelixModel
import HelixRollout
package import HelixSecrets
import HelixSpec
import HelixSystem

/// The project that `init` writes for a cluster that does not exist yet.
package struct NewProject {
  package static let inventoryDirectory = "inventory"
  private static let upgradePlaybookPath: String = "playbooks/upgrade.yaml"
  private static let tokenSecretName = SecretName("k3s-token")

  private let inventory: NewInventory
  private let version: K3sVersion
  private let virtualIP: String?
  private var warnings: [Diagnostic] = []
  /// The key for the project's `.sops.yaml`; nil if that file already exists.
  package private(set) var key: UserAgeKey?

  /// Checks the working directory and validates the project, then finds or generates the user's age key.
  package init(_ inventory: NewInventory, version: String?, virtualIP: String?, vault: AnsibleVault)
    throws
  {
    (self.inventory, self.version, self.virtualIP) = (
      inventory, try Self.version(version), virtualIP
    )
    // Also refuse an existing Taskfile.yaml, because the new Taskfile.yml would shadow it.
    try ProjectWriter.refuseExisting(files(secretsSection: "").map(\.path) + ["Taskfile.yaml"])
    if let other = LocalFile.names(in: Self.inventoryDirectory).filter({ !$0.hasPrefix(".") }).min()
    {
      throw Diagnostic(
        "\(Self.inventoryDirectory)/\(other) already exists",
        reason: "it would become part of the new cluster's inventory; nothing was written",
        remedy: "run init in another directory, or omit --server to adopt a running cluster")
    }
    let unsaved = Dictionary(files(secretsSection: "").map { ($0.path, $0.text) }) { $1 }
    let reader = DiskSourceReader(vault: vault, unsaved: unsaved)
    warnings = try Project.inventory(Self.inventoryDirectory, reader: reader).warnings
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

  /// Generates the token and writes the project.
  package func write() throws -> (paths: [String], warnings: [Diagnostic]) {
    let secrets = try NewSecrets([Self.tokenSecretName: .random()], recipient: key?.recipient)
    var files = files(secretsSection: secrets.clusterSection())
    if try !AtomicFile.exists(Self.upgradePlaybookPath) {
      files.append((Self.upgradePlaybookPath, Self.upgradePlaybook))
    }
    if let key { files.append((ProjectSOPSRules.file, ProjectSOPSRules.text(for: key.recipient))) }
    let paths = try ProjectWriter.write(files, secrets: secrets, ignoring: ignoredPatterns)
    return (paths, secrets.warnings + warnings)
  }

  private var ignoredPatterns: [String] {
    // The second pattern re-includes subdirectories, because Git does not look inside excluded directories.
    ["/secrets/**", "!/secrets/**/", "!/secrets/**/*.sops.yaml", "*.kubeconfig"]
      + [key?.file, HomeDirectory.path + "/.kube/"].compactMap(ProjectWriter.gitignorePattern)
  }

  private func files(secretsSection: String) -> [(path: String, text: String)] {
    [
      ("\(Self.inventoryDirectory)/hosts.yaml", inventory.hostsFile),
      ("\(Self.inventoryDirectory)/cluster.yaml", clusterFile + secretsSection),
      ("playbooks/site.yaml", Self.playbook),
      ("Taskfile.yml", Self.taskfile),
      (".schemas/cluster.json", (DocumentSchemas.schema(of: "cluster.yaml") ?? "") + "\n"),
    ]
  }

  private var networkSettings: String {
    guard let (pods, services) = inventory.replacementNetworks else { return "" }
    return "\n    cluster-cidr: \(pods)\n    service-cidr: \(services)"
  }

  private var endpointSection: String {
    virtualIP.map { "\n  endpoint: { address: \(yamlText($0)) }" } ?? ""
  }

  private var clusterFile: String {
    """
    # yaml-language-server: $schema=../.schemas/cluster.json
    cluster: \(yamlText(inventory.name))

    k3s:
      version: \(version)
      servers: server
      agents: agent
      token: { secret: \(Self.tokenSecretName.rawValue) }\(endpointSection)
      server-config:
        secrets-encryption: true\(networkSettings)

    kubeconfig: { path: \(KubectlConfig.defaultPath), merge: true }

    # To deploy the Kubernetes objects in manifests/, uncomment the next line, and add the role
    # \(ManifestsRole.role.name) to playbooks/site.yaml.
    # manifests: { files: [manifests] }

    """
  }

  private static let playbook = """
    - name: Install k3s
      hosts: server:agent
      become: true
      gather_facts: false
      roles:
        - \(RoleSpec.k3s.name)

    """

  private static let upgradePlaybook: String = """
    # Requires upgrade: { strategy: controller } in cluster.yaml. Without it, site.yaml upgrades over SSH.
    - name: Upgrade k3s through system-upgrade-controller
      hosts: server:agent
      become: true
      gather_facts: false
      roles:
        - \(RoleSpec.systemUpgrade.name)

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

      upgrade:controller:
        desc: Upgrade through system-upgrade-controller, if upgrade.strategy is controller
        interactive: true
        cmds: ['helix-infra apply \(upgradePlaybookPath) {{.CLI_ARGS}}']

    """
}

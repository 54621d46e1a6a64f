package import HelixInventory
import HelixK3s
package import HelixModel
package import HelixSecrets
import HelixSpec
import HelixSystem

/// The project that `init` writes for a cluster that does not exist yet.
package struct NewProject {
  package static let inventoryDirectory = "inventory"
  private static let sopsConfig = ".sops.yaml"
  private static let token = SecretName("k3s-token")

  private let inventory: NewInventory
  private let version: K3sVersion
  private var warnings: [Diagnostic] = []
  /// The key for the project's `.sops.yaml`; nil if that file already exists.
  package private(set) var key: UserAgeKey?

  /// Checks the working directory and validates the project, then finds or generates the user's age key.
  package init(_ inventory: NewInventory, vault: AnsibleVault) throws {
    // The stable channel of k3s is usually one minor version behind the latest (channel.yaml).
    guard let version = KnownReleases.newest(ofMinor: K3sFlags.lastMinor - 1) else {
      throw Diagnostic("no stable k3s version is known", remedy: "report this as a bug")
    }
    (self.inventory, self.version) = (inventory, version)
    // A new Taskfile.yml would hide an existing Taskfile.yaml.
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
    if try !AtomicFile.exists(Self.sopsConfig) { key = try UserAgeKey.findOrCreate() }
  }

  /// Generates the token and writes the project.
  package func write() throws -> (paths: [String], warnings: [Diagnostic]) {
    let secrets = try NewSecrets([Self.token: .random()], recipient: key?.recipient)
    var files = files(secretsSection: secrets.clusterSection())
    if let key { files.append((Self.sopsConfig, Self.sopsRules(for: key.recipient))) }
    let paths = try ProjectWriter.write(files, secrets: secrets, ignoring: ignoredPatterns)
    return (paths, secrets.warnings + warnings)
  }

  private var ignoredPatterns: [String] {
    // These are inside the project if it is the home directory, or if the key file is in it.
    let root = LocalFile.workingFolder + "/"
    let inside = [key?.file, HomeDirectory.path + "/.kube/"].compactMap(\.self).compactMap { path in
      let absolute = path.hasPrefix("/") ? path : root + path.trimmingPrefix("./")
      return absolute.hasPrefix(root) ? "/" + absolute.dropFirst(root.count) : nil
    }
    return ["/secrets/*", "!/secrets/*.sops.yaml", "*.kubeconfig"] + inside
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

  private var clusterFile: String {
    """
    # yaml-language-server: $schema=../.schemas/cluster.json
    cluster: \(yamlText(inventory.name))

    k3s:
      version: \(version)
      servers: server
      agents: agent
      token: { secret: \(Self.token.rawValue) }
      server-config:
        secrets-encryption: true\(networkSettings)

    kubeconfig: { path: \(KubectlConfig.defaultPath), merge: true }

    """
  }

  private static let playbook = """
    - name: Install k3s
      hosts: server:agent
      become: true
      gather_facts: false
      roles:
        - \(K3sRole.role.name)

    """

  private static let taskfile = """
    # https://taskfile.dev
    version: "3"

    tasks:
      plan:
        desc: Show what apply would change
        cmds: ['helix-infra plan {{.CLI_ARGS}}']

      apply:
        desc: Plan, ask for approval, and apply the changes
        interactive: true
        cmds: ['helix-infra apply {{.CLI_ARGS}}']

    """

  private static func sopsRules(for recipient: String) -> String {
    #"""
    creation_rules:
      - path_regex: ^secrets/.*\.sops\.yaml$
        age: \#(recipient)

    """#
  }
}

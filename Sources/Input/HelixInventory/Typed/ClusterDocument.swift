internal import HelixModel
import HelixSpec

/// The schema and parser of cluster.yaml.
enum ClusterDocument {
  static let schema = Schema.fields([
    .required(
      "cluster", .text(example: "home"),
      "The name of the cluster. It is also used in the kubeconfig."),
    .required("k3s", k3s, "The k3s version, the nodes and their configuration."),
    .optional(
      "playbook", .text(example: "playbooks/k3s.yaml"),
      "The playbook that runs when the command line names none. If unset, it is"
        + " `playbooks/site.yaml` in the working directory."),
    .optional(
      "kubeconfig", .either(.text(example: "~/.kube/home"), kubeconfig),
      "Where to write the cluster's kubeconfig on this machine, as a path or a"
        + " mapping. If unset, no kubeconfig is written."),
    .optional(
      "upgrade", UpgradeDocument.schema,
      "Settings for k3s upgrades. Without this section, helix-infra upgrades nodes"
        + " over SSH, up to 10 agents at a time, and does not cordon or drain them."),
    .optional("os-update", OSUpdateDocument.schema, "Settings for OS package updates and reboots."),
    .optional(
      "rollout", RolloutDocument.schema,
      "Settings for rolling a change out to the nodes: the canary period, the"
        + " checks and the hooks."),
    .optional(
      "secrets", secrets,
      "The SOPS files that contain secrets, and the age identity that decrypts them."),
    .optional(
      "manifests", ManifestsDocument.schema, "The Kubernetes manifests to apply to the cluster."),
  ])

  private static let k3s = Schema.fields([
    .required(
      "version", .text(example: "v1.36.6+k3s1"),
      "The k3s version that every node runs. Use the full tag, such as"
        + " `v1.32.3+k3s1`."),
    .required(
      "servers", hostPatternsSchema("server"),
      "The hosts that are servers (control-plane nodes). The value is an Ansible host"
        + " pattern or a list of patterns."),
    .optional(
      "agents", hostPatternsSchema("agent"),
      "The hosts that are agents (worker nodes). The value is an Ansible host pattern"
        + " or a list of patterns. If unset, the cluster has only servers."),
    .optional(
      "endpoint",
      .either(
        .fields([
          .required(
            "address", .text(example: "192.168.1.10"),
            "The virtual IP (VIP) of the Kubernetes API. It must be an unused address in"
              + " the servers' network. keepalived assigns it to one server at a time.")
        ]), .text(example: "192.168.1.10")),
      "The address at which nodes and users reach the Kubernetes API. Give an IP"
        + " address or DNS name that you manage, such as a load balancer, or set `address`"
        + " to have helix-infra manage a virtual IP. If unset, the address of one server"
        + " is used."),
    .required(
      "token", .secret, "The secret that contains the token with which nodes join the cluster."),
    .optional(
      "config", .openMapping,
      "Settings for the k3s config.yaml of every node. The keys are k3s flags without"
        + " the leading dashes."),
    .optional(
      "server-config", .openMapping,
      "Settings for the k3s config.yaml of servers. They override `config`."
    ),
    .optional(
      "agent-config", .openMapping,
      "Settings for the k3s config.yaml of agents. They override `config`."),
    .optional(
      "artifacts",
      .fields([
        .optional(
          "mirror", .text(example: "https://github.com/k3s-io/k3s/releases/download"),
          "The base URL of k3s downloads. Each file is fetched from `URL/VERSION/FILE`."
            + " This key cannot be combined with `folder`.", default: defaultMirror),
        .optional(
          "folder", .text(example: "artifacts"),
          "A local directory of k3s downloads for air-gapped installation, with"
            + " one subdirectory per version. It cannot be combined with `mirror`."),
        .optional(
          "images", .either(.list(of: .text(example: "app.tar")), .bool),
          "The image archives to copy to every node. `true` copies the air-gap"
            + " images of k3s. A list such as `[app.tar]` also copies your own"
            + " archives, which must be in the same directory as the k3s binary.",
          default: .bool(false)
        ),
      ]),
      "The source of k3s binaries and image archives. Defaults to the k3s releases on"
        + " GitHub."),
    .optional(
      "registries", .openMapping,
      "The contents of the k3s registries.yaml on every node. If unset, helix-infra"
        + " does not manage that file."),
    .optional(
      "environment", .openMapping,
      "Environment variables of the k3s service on every node, such as `HTTPS_PROXY`. Each"
        + " value is a string or `{ secret: NAME }`. If a proxy is set, helix-infra adds the"
        + " node's subnets and the cluster's networks to `NO_PROXY`."),
    .optional(
      "files", .list(of: .fields(K3sFilesReader.fields)),
      "Files that k3s reads when it starts, such as an audit policy. They are rolled out and"
        + " rolled back together with config.yaml."
    ).with(K3sFilesReader.hints),
  ])

  private static var defaultMirror: Value? {
    if case .mirror(let url) = ArtifactOrigin.releases { .text(url) } else { nil }
  }

  private static let kubeconfig = Schema.fields([
    .required(
      "path", .text(example: "~/.kube/home"),
      "The path of the kubeconfig file to write. It may start with `~`."),
    .optional(
      "merge", .bool,
      "Whether to merge the cluster into an existing kubeconfig instead of writing a"
        + " separate file.", default: .bool(KubeconfigSpec.defaultMerge)),
  ])

  private static let secrets = Schema.fields([
    .optional(
      "files", .list(of: .text(example: "secrets/cluster.sops.yaml")),
      "SOPS-encrypted files whose top-level keys are the names of secrets."),
    .optional(
      "identity", .text(example: ".age.key"),
      "The file with the age identity (private key) that decrypts the secrets."
        + " helix-infra also looks for identities where sops does, such as in"
        + " `SOPS_AGE_KEY_FILE`."),
    .optional(
      "bootstrap",
      .fields([
        .required(
          "namespace", .text(example: "flux-system"),
          "The namespace of the Secret that stores the age identity."),
        .required(
          "name", .text(example: "sops-age"), "The name of the Secret that stores the age identity."
        ),
        .optional(
          "secrets", .list(of: .text(example: "bootstrap/github.sops.yaml")),
          "SOPS-encrypted Secret manifests that must be applied before Flux is installed."),
      ]),
      "The Kubernetes Secret that receives the age key from the"
        + " `secrets.identity` file. Flux uses this key to decrypt manifests."),
  ])

  private static func hostPatternsSchema(_ example: String) -> Schema {
    .either(.list(of: .text(example: example)), .text(example: example))
  }

  /// Builds the cluster spec; returns nil if a required field is missing or invalid.
  static func spec(
    _ document: YAMLNode, in hosts: Inventory,
    manifests read: ([Located<String>]) -> [SecretManifest],
    resolvePath: (Located<String>) -> Located<String>
  ) -> ClusterSpec? {
    guard let top = Fields(document), let name = top.text("cluster"), let k3s = top.fields("k3s"),
      let tag = k3s.text("version"), let version = K3sVersion(tag.value),
      let token = k3s.secret("token")
    else { return nil }
    var nodes = K3sSpec(
      version: Located(version, at: tag.location),
      servers: selectedHosts(k3s.texts("servers"), in: hosts),
      agents: selectedHosts(k3s.texts("agents"), in: hosts), endpoint: k3s.endpoint, token: token)
    nodes.usesVirtualIP = k3s.declaresVirtualIP
    nodes.config = k3s.mappingOrEmpty("config")
    nodes.serverConfig = addingTLSSAN(k3s.mappingOrEmpty("server-config"), k3s.endpoint)
    nodes.agentConfig = k3s.mappingOrEmpty("agent-config")
    nodes.artifacts = artifactOrigin(k3s.fields("artifacts"))
    nodes.images = images(k3s.fields("artifacts"))
    nodes.registries = k3s.fields("registries").map { Located($0.mapping, at: $0.location) }
    nodes.environment = k3s.fields("environment").map { Located($0.mapping, at: $0.location) }
    var spec = ClusterSpec(name: name, k3s: nodes, location: document.location)
    spec.playbook = top.text("playbook")
    spec.kubeconfig = kubeconfig(top)
    spec.upgrade = UpgradeDocument.spec(top.fields("upgrade"))
    spec.osUpdate = OSUpdateDocument.spec(top.fields("os-update"))
    spec.rollout = RolloutDocument.spec(top, in: hosts)
    spec.secrets = secrets(top.fields("secrets"), manifests: read)
    spec.manifests = top.fields("manifests").map { ManifestsDocument.spec($0, resolvePath) }
    return spec
  }

  /// Returns the hosts that the patterns select; `ClusterChecks` reports invalid patterns.
  private static func selectedHosts(_ patterns: [Located<String>], in hosts: Inventory)
    -> [HostName]
  {
    (try? HostPattern(joining: patterns)?.select(from: hosts)) ?? []
  }

  /// Adds the endpoint to `tls-san`.
  ///
  /// Nodes can join through the endpoint only if the server certificate includes its address.
  private static func addingTLSSAN(
    _ config: Mapping, _ endpoint: Located<String>?
  ) -> Mapping {
    guard let endpoint else { return config }
    let key = config.entry("tls-san+") != nil ? "tls-san+" : "tls-san"
    let given = config.entry(key)
    let names = given.map { $0.value.list ?? [$0.value] } ?? []
    guard !names.contains(where: { $0.scalarText == endpoint.value }) else { return config }
    var config = config
    let own = YAMLNode(.text(endpoint.value), at: endpoint.location)
    config.set(
      .init(
        key: key, keyLocation: given?.keyLocation ?? endpoint.location,
        value: YAMLNode(.list(names + [own]), at: given?.value.location ?? endpoint.location)))
    return config
  }

  private static func artifactOrigin(_ artifacts: Fields?) -> ArtifactOrigin {
    if let folder = artifacts?.text("folder") { return .folder(folder.value) }
    guard var mirror = artifacts?.text("mirror")?.value else { return .releases }
    while mirror.hasSuffix("/") { mirror.removeLast() }
    return .mirror(mirror)
  }

  private static func images(_ artifacts: Fields?) -> [String]? {
    switch artifacts?.bool("images") {
    case true: []
    case false: nil
    case nil:
      artifacts?["images"].map { _ in artifacts?.texts("images").map(\.value) ?? [] }
    }
  }

  private static func kubeconfig(_ top: Fields) -> KubeconfigSpec? {
    if let path = top.text("kubeconfig") { return KubeconfigSpec(path: path) }
    guard let fields = top.fields("kubeconfig"), let path = fields.text("path") else { return nil }
    return KubeconfigSpec(path: path, merge: fields.bool("merge") ?? KubeconfigSpec.defaultMerge)
  }

  /// Parses the `secrets` section of an unvalidated document, without reading the manifests that it lists.
  static func secrets(_ document: YAMLNode) -> SecretsSpec? {
    secrets(Fields(document)?.fields("secrets")) { _ in [] }
  }

  private static func secrets(
    _ fields: Fields?, manifests: ([Located<String>]) -> [SecretManifest]
  ) -> SecretsSpec? {
    guard let fields else { return nil }
    return SecretsSpec(
      files: fields.texts("files"), identity: fields.text("identity"),
      bootstrap: bootstrapSpec(fields.fields("bootstrap"), manifests: manifests))
  }

  private static func bootstrapSpec(
    _ fields: Fields?, manifests: ([Located<String>]) -> [SecretManifest]
  ) -> BootstrapSpec? {
    guard let fields, let namespace = fields.text("namespace"), let name = fields.text("name")
    else { return nil }
    return BootstrapSpec(
      namespace: namespace, name: name, manifests: manifests(fields.texts("secrets")))
  }
}

/// The schema and parser of the `os-update` section of cluster.yaml.
enum OSUpdateDocument {
  static let schema = Schema.fields([
    .optional(
      "reboot", .enumeration(OSUpdateSpec.Reboot.allCases.map(\.rawValue)),
      "When to reboot a node after its packages are updated. `when-required` reboots"
        + " it only if the operating system or an updated package requires a reboot.",
      default: .text(OSUpdateSpec().reboot.rawValue)),
    .optional(
      "concurrency", .integer(1...100),
      "The number of agents to update at the same time. Servers are always updated"
        + " one at a time.", default: .integer(OSUpdateSpec().concurrency)),
    .optional(
      "drain", .either(.bool, UpgradeDocument.drain),
      "Whether to drain a node before it is updated. A mapping enables the drain and"
        + " sets its options. With `false`, the node is only cordoned.",
      default: .bool(OSUpdateSpec().drain != nil)),
  ])

  /// Builds the spec; returns nil if the section is missing.
  static func spec(_ fields: Fields?) -> OSUpdateSpec? {
    guard let fields else { return nil }
    var spec = OSUpdateSpec()
    if let word = fields.text("reboot"), let reboot = OSUpdateSpec.Reboot(rawValue: word.value) {
      spec.reboot = reboot
    }
    spec.concurrency = fields.integer("concurrency") ?? spec.concurrency
    if fields["drain"] != nil { spec.drain = UpgradeDocument.drain(fields) }
    return spec
  }
}

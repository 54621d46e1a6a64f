internal import HelixModel
import HelixSpec

/// cluster.yaml: its schema, and what it becomes.
enum ClusterDocument {
  static let schema = Schema.fields([
    .required("cluster", .text(example: "home"), "the cluster's name, also in its kubeconfig"),
    .required("k3s", k3s, "the k3s release, its nodes and their configuration"),
    .optional(
      "kubeconfig", .either(.text(example: "~/.kube/home"), kubeconfig),
      "where the cluster's kubeconfig is kept on this machine"),
    .optional("upgrade", UpgradeDocument.schema, "how the cluster upgrades itself"),
    .optional("os-update", OSUpdateDocument.schema, "how nodes get new packages and reboot"),
    .optional("rollout", RolloutDocument.schema, "how a change goes from node to node"),
    .deprecated(
      "turns", RolloutDocument.deprecatedSchema,
      "The old name of `rollout`. It has the hooks next to `watch` instead of under"
        + " `hooks`. Setting both `turns` and `rollout` is an error."),
    .optional("secrets", secrets, "where secrets come from"),
    .optional("manifests", ManifestsDocument.schema, "Kubernetes objects to apply"),
  ])

  private static let k3s = Schema.fields([
    .required("version", .text(example: "v1.36.6+k3s1"), "the release tag that every node runs"),
    .required("servers", patterns("master"), "which hosts are servers (a host pattern)"),
    .optional("agents", patterns("worker"), "which hosts are agents (a host pattern)"),
    .optional(
      "endpoint",
      .either(
        .fields([
          .required(
            "address", .text(example: "192.168.1.10"),
            "a free address in the servers' network, which one of them holds at any time")
        ]), .text(example: "192.168.1.10")),
      "the API address for nodes and users: a virtual IP, a DNS name or a load balancer"),
    .required("token", .secret, "the secret that nodes join with"),
    .optional("config", .open, "keys of every node's config.yaml"),
    .optional("server-config", .open, "keys of the servers' config.yaml, override config"),
    .optional("agent-config", .open, "keys of the agents' config.yaml, override config"),
    .optional(
      "artifacts",
      .fields([
        .optional(
          "mirror", .text(example: "https://github.com/k3s-io/k3s/releases/download"),
          "a URL with the layout of k3s's releases"),
        .optional("folder", .text(example: "artifacts"), "a local folder with the same layout"),
        .optional(
          "images", .either(.list(of: .text(example: "app.tar")), .bool),
          "image archives for every node: true for those of k3s, or a list of more files beside them"
        ),
      ]), "where releases are downloaded from"),
    .optional("registries", .open, "every node's registries.yaml, verbatim"),
  ])

  private static let kubeconfig = Schema.fields([
    .required("path", .text(example: "~/.kube/home"), "the file to write"),
    .optional("merge", .bool, "merge it into an existing kubeconfig"),
  ])

  private static let secrets = Schema.fields([
    .optional(
      "files", .list(of: .text(example: "secrets/cluster.sops.yaml")), "files encrypted with SOPS"),
    .optional("identity", .text(example: ".age.key"), "the age identity that decrypts them"),
    .optional(
      "bootstrap",
      .fields([
        .required("namespace", .text(example: "flux-system"), "the Secret's namespace"),
        .required("name", .text(example: "sops-age"), "the Secret's name"),
        .optional(
          "secrets", .list(of: .text(example: "bootstrap/github.sops.yaml")),
          "Secrets, encrypted with SOPS, that must exist before Flux does"),
      ]), "where the cluster gets the identity"),
  ])

  private static func patterns(_ example: String) -> Schema {
    .either(.list(of: .text(example: example)), .text(example: example))
  }

  /// What the file declares; nil when a part that everything hangs on is missing or wrong.
  static func spec(
    _ document: YAMLNode, in hosts: Inventory,
    manifests read: ([Located<String>]) -> [SecretManifest],
    objects: ([[Located<String>]]) -> [[ManifestObject]]
  ) -> ClusterSpec? {
    guard let top = Fields(document), let name = top.text("cluster"), let k3s = top.fields("k3s"),
      let tag = k3s.text("version"), let version = K3sVersion(tag.value),
      let token = k3s.secret("token")
    else { return nil }
    var nodes = K3sSpec(
      version: Located(version, at: tag.location),
      servers: selected(k3s.texts("servers"), in: hosts),
      agents: selected(k3s.texts("agents"), in: hosts), endpoint: k3s.endpoint, token: token)
    nodes.holdsEndpoint = k3s.mapping["endpoint"]?.mapping != nil
    nodes.config = k3s.open("config")
    nodes.serverConfig = servingEndpoint(k3s.open("server-config"), k3s.endpoint)
    nodes.agentConfig = k3s.open("agent-config")
    nodes.artifacts = origin(k3s.fields("artifacts"))
    nodes.images = images(k3s.fields("artifacts"))
    nodes.registries = k3s.fields("registries").map { Located($0.mapping, at: $0.location) }
    var spec = ClusterSpec(name: name, k3s: nodes, location: document.location)
    spec.kubeconfig = kubeconfig(top)
    spec.upgrade = UpgradeDocument.spec(top.fields("upgrade"))
    spec.osUpdate = OSUpdateDocument.spec(top.fields("os-update"))
    spec.rollout = RolloutDocument.spec(top, in: hosts)
    spec.secrets = secrets(top.fields("secrets"), manifests: read)
    spec.manifests = top.fields("manifests").map { ManifestsDocument.spec($0, objects) }
    return spec
  }

  /// The hosts of patterns that are known to be good; bad ones were reported by `ClusterChecks`.
  private static func selected(_ patterns: [Located<String>], in hosts: Inventory) -> [HostName] {
    (try? HostPattern(joining: patterns)?.select(from: hosts)) ?? []
  }

  /// The servers' certificate must be good for the endpoint, or no node could join through it.
  private static func servingEndpoint(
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

  private static func origin(_ artifacts: Fields?) -> ArtifactOrigin {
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
      artifacts?.mapping["images"].map { _ in artifacts?.texts("images").map(\.value) ?? [] }
    }
  }

  private static func kubeconfig(_ top: Fields) -> KubeconfigSpec? {
    if let path = top.text("kubeconfig") { return KubeconfigSpec(path: path) }
    guard let fields = top.fields("kubeconfig"), let path = fields.text("path") else { return nil }
    return KubeconfigSpec(path: path, merge: fields.bool("merge") ?? false)
  }

  /// What a document of any other schema says of secrets; the manifests it names are not read.
  static func secrets(_ document: YAMLNode) -> SecretsSpec? {
    secrets(Fields(document)?.fields("secrets")) { _ in [] }
  }

  private static func secrets(
    _ fields: Fields?, manifests: ([Located<String>]) -> [SecretManifest]
  ) -> SecretsSpec? {
    guard let fields else { return nil }
    return SecretsSpec(
      files: fields.texts("files"), identity: fields.text("identity"),
      bootstrap: bootstrap(fields.fields("bootstrap"), manifests: manifests))
  }

  private static func bootstrap(
    _ fields: Fields?, manifests: ([Located<String>]) -> [SecretManifest]
  ) -> BootstrapSpec? {
    guard let fields, let namespace = fields.text("namespace"), let name = fields.text("name")
    else { return nil }
    return BootstrapSpec(
      namespace: namespace, name: name, manifests: manifests(fields.texts("secrets")))
  }
}

/// The `os-update:` part of cluster.yaml: its schema, and what it becomes.
enum OSUpdateDocument {
  static let schema = Schema.fields([
    .optional(
      "reboot", .enumeration(OSUpdateSpec.Reboot.allCases.map(\.rawValue)),
      "when a node reboots after its packages were updated"),
    .optional("concurrency", .integer(1...100), "how many agents at once"),
    .optional(
      "drain", .either(.bool, UpgradeDocument.drain),
      "how a node is drained first; false only cordons it"),
  ])

  /// What the part declares; nil when there is none.
  static func spec(_ fields: Fields?) -> OSUpdateSpec? {
    guard let fields else { return nil }
    var spec = OSUpdateSpec()
    if let word = fields.text("reboot"), let reboot = OSUpdateSpec.Reboot(rawValue: word.value) {
      spec.reboot = reboot
    }
    spec.concurrency = fields.integer("concurrency") ?? spec.concurrency
    if fields.mapping["drain"] != nil { spec.drain = UpgradeDocument.drain(fields) }
    return spec
  }
}

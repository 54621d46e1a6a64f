import Foundation
import HelixApp
import HelixCluster
@testable import HelixK3sOps
@testable import HelixLinode
import HelixModel
import HelixSpec

/// A cluster in the format of cluster.txt, which has one keyword and its arguments per line.
///
///     version v1.29.1+k3s2
///     runs v1.28.5+k3s1
///     upgrade ssh
///     through v1.29.1+k3s2
///     upgrade-agents concurrency=2 drain=300 cordon=false
///     registries {"mirrors": {}}
///     environment {"HTTPS_PROXY": "http://proxy:3128"}
///     file /etc/audit.yaml server text-or-{secret}
///     images app.tar
///     os-update concurrency=2 reboot=never
///     endpoint 192.0.2.10
///     server master-1 fresh
///     agent worker-1 silent
///     limit worker-1
///     config kubelet-arg [image-gc-high-threshold=55]
///     server-config agent-token {agent-secret}
///     host-config worker-1 node-label [rack=a1]
///     remove worker-1
///     lost master-2 master-3
///     restore on-demand-1
///     rollback [before-v1.30.0-k3s1-master-1-1700000000]
///     reset backups
///     rotate token
///     turns before-all: noout | before@worker-1: drain | after@node: check
///     rejoin master-3
///     restart worker-*
///     reboot *
///     defragment
///     node worker-1 gone
///     marks worker-1 label/zone {"zone":"east"} [{"key":"gpu","effect":"NoSchedule"}]
///     prune false
///     kubeconfig ~/.kube/helix.yaml merge
///     bootstrap flux-system sops-age
///     manifest flux-system github token=github-token
///     identities age1abc opens 12 closed=old.yaml
///     identities age1abc fails "the file a.yaml is not for it"
///     pool burst 0 5
///     machine 101 burst-1 600 old
///     scale burst 3
///     check-pool burst keep
///     pool-region unknown
///     pool-image no-cloud-init
///     pool-firewall disabled
///     delete-pool-machines burst-1
///     stop-pool-machines burst-1
///     start-pool-machines
///     place pilot-light
///     node burst-1 ready pool=burst provider=linode://101
///     subject k3s-config k3s-service
///
/// - `server`, `agent`: the host name and profile. A profile is a directory in k3s-hosts, or `silent` (unreachable).
///   `at=ADDRESS` overrides the inventory address, `also=ADDRESS` adds an address, and `as=NAME` sets the node name.
///   `alias=ADDRESS` is what the SSH configuration makes of the inventory address.
/// - `runs`: the installed version, if it differs from the declared version.
/// - `pool`: the name, minimum and maximum size. The case then plans `helix.infra.linode_pool`.
/// - `machine`: the ID, name and age in seconds, then `old` for an earlier template or `other` for another cluster.
///   `burst-check-1` is the machine of a pool check, which has a lifetime with `expires`.
/// - `marks`: the node, its `helix.infra/marks` annotation (`-` for none), its labels and its taints.
/// - `phase`: the name, the number of consecutive objects from the case's `manifests.json`, and optionally `once`.
/// - `subject`: the resource types that plan.txt prints even if they are unchanged for a routine reason.
struct K3sCaseCluster: Sendable {
  struct CaseHost: Sendable {
    var name: HostName
    var isServer: Bool
    var profile: String
    /// The host's address on its default-route interface, which k3s uses if `node-ip` is not set.
    var address: String
    var inventoryAddress: String
    var otherAddresses: [String]
    var nodeName: String
    var aliasTarget: String?
  }

  var version = "v1.29.1+k3s2"
  var installedVersion: String?
  /// Extra roles to treat as part of the run, without planning them.
  var additionalRoles: Set<String> = []
  var upgrade: UpgradeSpec?
  var registries: Mapping?
  var environment: Mapping?
  var files: [K3sFile] = []
  var images: [String]?
  /// The OS update settings, which make the test case plan `helix.infra.rollout_update`.
  var osUpdate: OSUpdateSpec?
  var rollout = RolloutSpec()
  var endpoint: String?
  /// Whether the servers provide the endpoint as a virtual IP.
  var usesVirtualIP = false
  var hosts: [CaseHost] = []
  var limit: [HostName]?
  var settings: [String: [Mapping.Entry]] = [:]
  /// The `k3s_config` variable of each host.
  var hostSettings: [HostName: [Mapping.Entry]] = [:]
  /// The operation to plan instead of roles, if any.
  var operation: (any ClusterOperation)?
  private var lost: [String] = []
  var kubeconfig: KubeconfigSpec?
  var bootstrap: BootstrapSpec?
  var identities: IdentityCheck?
  /// Rows of `kubectl get nodes` that extend or replace the rows derived from host profiles.
  var nodes: [(name: String, words: [String])] = []
  var labelsAndTaints: [String: [String]] = [:]
  /// Kubernetes objects to apply.
  var objects: [ManifestObject]?
  var prunesObjects = true
  var phases: [[String]] = []
  /// The readiness checks of the last phase.
  var checks: [ReadyCheck] = []
  var pools: [LinodeSpec.Pool] = []
  /// The fake Linode instances, each stored as the arguments of its `machine` line.
  var machines: [[String]] = []
  var autoscalers = [
    LocalProgram(path: "/usr/bin/helix-autoscaler", sha256: "sha256-of-helix-autoscaler")
  ]
  var isLinodeUnreachable = false
  /// The `LinodeImageSupport` raw value to report for the pool image.
  var imageSupport = "cloud-init"
  var hasRegion = true
  var firewallIsDisabled = false
  /// The variable `helix_place` of all hosts: a failover target, or `home` in a drill.
  var site: String?
  var subjects: Set<String> = []

  let placeholderLocation = SourceLocation(file: "playbooks/k3s.yaml", line: 3, column: 5)

  init(_ text: String) throws {
    for line in text.split(separator: "\n") where !line.hasPrefix("#") {
      let words = line.split(separator: " ").map(String.init)
      try parse(words[0], Array(words.dropFirst()))
    }
  }

  private mutating func parse(_ word: String, _ rest: [String]) throws {
    switch word {
    case "version": version = rest[0]
    case "endpoint": endpoint = rest[0]
    case "server", "agent": addHost(rest, isServer: word == "server")
    case "limit": limit = rest.map { HostName($0) }
    case "config", "server-config", "agent-config":
      settings[word, default: []].append(entry(rest[0], rest.dropFirst().joined(separator: " ")))
    case "host-config":
      hostSettings[HostName(rest[0]), default: []].append(
        entry(rest[1], rest.dropFirst(2).joined(separator: " ")))
    case "remove": operation = RemoveNodes(names: rest, isLost: false)
    case "lost": (operation, lost) = (RemoveNodes(names: rest, isLost: true), rest)
    case "rotate":
      let rotations: [String: any ClusterOperation] = [
        "token": RotateToken(), "secrets-key": RotateSecretsKey(isNew: true),
        "secrets-key-further": RotateSecretsKey(isNew: false),
        "certificates": RotateCertificates(), "ca": RotateAuthorities(),
      ]
      operation = rotations[rest[0]]
    case "turns": parseHooks(rest.joined(separator: " "))
    case "rejoin": operation = RejoinServer(name: rest[0])
    case "restart": operation = RestartNodes(pattern: rest[0], mode: .restart)
    case "reboot": operation = RestartNodes(pattern: rest[0], mode: .reboot)
    case "defragment": operation = DefragmentEtcd()
    case "reset":
      operation = ResetCluster(snapshotDirectory: rest.first, pools: LinodePoolProvider())
    case "restore":
      operation = RestoreSnapshot(
        name: rest[0], sha256: rest.dropFirst().first, allowsNewerVersion: false)
    case "rollback":
      operation = RollBackUpgrade(
        RollbackRequest(
          snapshot: rest.first, sha256: nil, allowsNewerVersion: false, now: 1_700_007_200),
        pools: LinodePoolProvider())
    case "kubeconfig":
      kubeconfig = KubeconfigSpec(
        path: Located(rest[0], at: placeholderLocation), merge: rest.contains("merge"))
    case "bootstrap":
      bootstrap = BootstrapSpec(
        namespace: Located(rest[0], at: placeholderLocation),
        name: Located(rest[1], at: placeholderLocation))
    case "manifest":
      let manifest = parseSecretManifest(rest)
      bootstrap?.manifests.append(manifest)
    case "identities": identities = identityCheck(rest)
    case "runs": installedVersion = rest[0]
    case "gives": additionalRoles.formUnion(rest)
    case "upgrade", "through", "upgrade-servers", "upgrade-agents": try parseUpgrade(word, rest)
    case "os-update": osUpdate = osUpdateSpec(rest)
    case "registries":
      registries = try JSONReader.read(rest.joined(separator: " ")).mapping
    case "environment":
      environment = try JSONReader.read(rest.joined(separator: " ")).mapping
    case "file": files.append(parseFile(rest))
    case "images": images = rest
    case "node": nodes.append((rest[0], Array(rest.dropFirst())))
    case "marks": labelsAndTaints[rest[0]] = Array(rest.dropFirst())
    case "prune": prunesObjects = rest[0] == "true"
    case "phase": phases.append(rest)
    case "pool": pools.append(parsePool(rest))
    case "machine": machines.append(rest)
    case "scale": operation = ScalePool(name: rest[0], size: Int(rest[1]) ?? 0)
    case "check-pool":
      let mode: CheckPool.Mode? = rest.last.flatMap { ["keep": .keep, "clean-up": .cleanUp][$0] }
      operation = CheckPool(name: rest[0], mode: mode ?? .delete)
    case "pool-region": hasRegion = rest != ["unknown"]
    case "pool-image": imageSupport = rest[0]
    case "pool-firewall": firewallIsDisabled = rest == ["disabled"]
    case "delete-pool-machines": operation = DeletePoolMachines(disposableNodes: Set(rest))
    case "stop-pool-machines":
      operation = SwitchPoolMachines.off(deleting: Set(rest), recordedCAHash: nil)
    case "stop-recorded-machines":
      operation = SwitchPoolMachines.off(deleting: [], recordedCAHash: rest.first ?? Self.ca)
    case "start-pool-machines": operation = SwitchPoolMachines.on
    case "place": site = rest[0]
    case "subject": subjects.formUnion(rest)
    case "linode": isLinodeUnreachable = rest == ["silent"]
    default: throw Diagnostic("unknown keyword \"\(word)\" in cluster.txt")
    }
  }

  /// Parses hooks; the suffix `@node` runs a hook on the node, and `@HOST` limits it to that host.
  private mutating func parseHooks(_ text: String) {
    for part in text.components(separatedBy: " | ") {
      let halves = part.components(separatedBy: ": ")
      let words = halves[0].split(separator: "@").map(String.init)
      var command = HookCommand(halves[1])
      if let word = words.dropFirst().first {
        if word == "node" { command.place = .node } else { command.hosts = [HostName(word)] }
      }
      switch words[0] {
      case "before": rollout.before.append(command)
      case "after": rollout.after.append(command)
      case "before-all": rollout.beforeAll.append(command)
      default: rollout.afterAll.append(command)
      }
    }
  }

  private mutating func addHost(_ words: [String], isServer: Bool) {
    let number = hosts.count { $0.isServer == isServer } + 1
    let address = "192.0.2.\((isServer ? 10 : 20) + number)"
    let values = { (key: String) in
      words.filter { $0.hasPrefix(key) }.map { String($0.dropFirst(key.count)) }
    }
    hosts.append(
      CaseHost(
        name: HostName(words[0]), isServer: isServer, profile: words[1], address: address,
        inventoryAddress: values("at=").first ?? address, otherAddresses: values("also="),
        nodeName: values("as=").first ?? words[0], aliasTarget: values("alias=").first))
  }

  private func parseFile(_ words: [String]) -> K3sFile {
    var content = TemplateText(words[2])
    if let secret = entry("content", words[2]).value.namedSecret { content = "\(secret: secret)" }
    let roles = K3sNodeRole.allCases.filter { [$0.rawValue, "all"].contains(words[1]) }
    return K3sFile(
      path: words[0], roles: Set(roles), content: content, location: placeholderLocation)
  }

  private func parsePool(_ words: [String]) -> LinodeSpec.Pool {
    LinodeSpec.Pool(
      name: Located(words[0], at: placeholderLocation),
      region: Located("eu-central", at: placeholderLocation),
      type: Located("g6-nanode-1", at: placeholderLocation),
      image: Located("linode/debian12", at: placeholderLocation),
      minimum: Int(words[1]) ?? 0, maximum: Int(words[2]) ?? 0,
      taints: ["example.org/burst=true:NoSchedule"])
  }

  private func parseSecretManifest(_ words: [String]) -> SecretManifest {
    var manifest = SecretManifest(
      namespace: words[0], name: words[1], data: [], location: placeholderLocation)
    for word in words.dropFirst(2) {
      let parts = word.split(separator: "=", maxSplits: 1).map(String.init)
      switch parts[0] {
      case "type": manifest.type = parts[1]
      case "label": manifest.labels["app"] = parts[1]
      case "annotation": manifest.annotations["example.org/note"] = parts[1]
      default:
        manifest.data.append(.init(key: parts[0], value: "\(secret: SecretName(parts[1]))"))
      }
    }
    return manifest
  }

  private func identityCheck(_ words: [String]) -> IdentityCheck {
    var check = IdentityCheck(recipients: [words[0]])
    check.files = words.count > 2 ? Int(words[2]) ?? 0 : 0
    check.fingerprints = ["fp-\(words[0])"]
    check.closedFiles = words.filter { $0.hasPrefix("closed=") }.map { String($0.dropFirst(7)) }
    check.problems =
      words[1] == "fails" ? [Diagnostic(words.dropFirst(2).joined(separator: " "))] : []
    return check
  }

  private func entry(_ key: String, _ text: String) -> Mapping.Entry {
    let node = { (value: Value) in YAMLNode(value, at: placeholderLocation) }
    let value: Value
    if text.hasPrefix("["), text.hasSuffix("]") {
      let parts = text.dropFirst().dropLast().split(separator: ",")
      let items = parts.map { $0.trimmingCharacters(in: .whitespaces) }
      value = .list(items.map { $0.hasPrefix("{") ? entry(key, $0).value : node(.text($0)) })
    } else if text.hasPrefix("{") {
      let secret = Mapping.Entry(
        key: "secret", keyLocation: placeholderLocation,
        value: node(.text(String(text.dropFirst().dropLast()))))
      value = .mapping(Mapping([secret]))
    } else {
      value = text == "true" || text == "false" ? .bool(text == "true") : .text(text)
    }
    return Mapping.Entry(key: key, keyLocation: placeholderLocation, value: node(value))
  }

  var inventory: Inventory {
    let variables = Mapping(site.map { [entry("helix_place", $0)] } ?? [])
    let hosts = hosts.map { host in
      var connection = Connection(address: host.inventoryAddress)
      connection.aliasTarget = host.aliasTarget
      return Host(
        name: host.name, connection: connection, groups: [],
        variables: variables, location: placeholderLocation)
    }
    let linode = LinodeSpec(
      token: Located(SecretName("linode-token"), at: placeholderLocation), pools: pools,
      allowedNetworks: ["203.0.113.0/24"])
    var inventory = Inventory(
      hosts: hosts, groups: [], cluster: spec, linode: pools.isEmpty ? nil : linode)
    inventory.autoscalers = autoscalers
    return lost.isEmpty ? inventory : inventory.markingLost(lost)
  }

  private var spec: ClusterSpec? {
    guard let release = K3sVersion(version) else { return nil }
    var k3s = K3sSpec(
      version: Located(release, at: placeholderLocation),
      servers: hosts.filter(\.isServer).map(\.name),
      agents: hosts.filter { !$0.isServer }.map(\.name),
      endpoint: endpoint.map { Located($0, at: placeholderLocation) },
      token: Located(SecretName("k3s-token"), at: placeholderLocation))
    k3s.config = Mapping(settings["config"] ?? [])
    k3s.serverConfig = Mapping(settings["server-config"] ?? [])
    k3s.agentConfig = Mapping(settings["agent-config"] ?? [])
    k3s.images = images
    k3s.files = files
    k3s.registries = registries.map { Located($0, at: placeholderLocation) }
    k3s.environment = environment.map { Located($0, at: placeholderLocation) }
    k3s.hostConfig = hostSettings.mapValues { Mapping($0) }
    k3s.usesVirtualIP = usesVirtualIP
    var cluster = ClusterSpec(
      name: Located("helix", at: placeholderLocation), k3s: k3s, location: placeholderLocation)
    cluster.kubeconfig = kubeconfig
    cluster.upgrade = upgrade
    cluster.osUpdate = osUpdate
    cluster.rollout = rollout
    cluster.secrets = bootstrap.map { SecretsSpec(bootstrap: $0) }
    cluster.manifests = objects.map {
      ManifestsSpec(phases: phases(of: $0), prune: prunesObjects, location: placeholderLocation)
    }
    return cluster
  }

  private func phases(of objects: [ManifestObject]) -> [ManifestPhase] {
    guard !phases.isEmpty else { return [ManifestPhase(objects: objects)] }
    var rest = objects[...]
    return phases.enumerated().map { index, words in
      var phase = ManifestPhase(
        name: words[0], objects: Array(rest.prefix(Int(words[1]) ?? 0)))
      phase.isAppliedOnce = words.contains("once")
      phase.checks = index == phases.count - 1 ? checks : []
      rest = rest.dropFirst(phase.objects.count)
      return phase
    }
  }
}

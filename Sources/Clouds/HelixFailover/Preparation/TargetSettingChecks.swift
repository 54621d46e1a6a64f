import HelixAWS
import HelixApp
import HelixCluster
import HelixK3s
import HelixModel
import HelixSpec

/// Checks the k3s settings that the machines of an EC2 target would get.
///
/// An error is certain to break the cluster there. Everything else is a warning.
struct TargetSettingChecks {
  /// The component arguments that are equivalent to settings that a target cannot override.
  private static let fixedArguments: [(key: String, name: String)] = [
    ("kube-apiserver-arg", "encryption-provider-config"),
    ("kube-apiserver-arg", "service-cluster-ip-range"),
    ("kube-controller-manager-arg", "cluster-cidr"),
    ("kube-controller-manager-arg", "service-cluster-ip-range"), ("kube-proxy-arg", "cluster-cidr"),
    ("kubelet-arg", "cluster-dns"), ("kubelet-arg", "cluster-domain"),
  ]

  private let target: AWSSpec.Target
  private let home: K3sCluster
  private let cluster: K3sCluster
  private let preparation: Project?
  private let omittedVariables: [String]
  private let omittedSettings: [String]
  private let overrideWarnings: [Diagnostic]

  init(_ preview: TargetPreview, preparation: Project?) throws {
    target = preview.target.target
    home = try K3sCluster(
      preview.home.failoverSpecs().cluster, inventory: preview.home, managed: [])
    cluster = try K3sCluster(
      preview.inventory.failoverSpecs().cluster, inventory: preview.inventory, managed: [])
    self.preparation = preparation
    omittedSettings = preview.inventory.omittedSettings
    overrideWarnings = preview.overrideWarnings
    let groups = Set(preview.inventory.hosts.flatMap(\.groups))
    let variables = InheritedVariables(hostsFiles: preview.home.hostsFiles)
    omittedVariables = preview.home.groups.filter { groups.contains($0.name) }.flatMap(
      variables.credentials(in:))
  }

  var problems: [Diagnostic] {
    let single: [Diagnostic?] = [
      variablesWarning, settingsWarning, endpointError, flannelError, serviceLBWarning,
      kernelProblem,
      elasticWarning, hookWarning,
    ]
    let lists: [[Diagnostic]] = [
      overrideWarnings, overriddenArgumentErrors, sharedSettingProblems, fileProblems,
      single.compactMap { $0 },
    ]
    return lists.flatMap { $0 }
  }

  private var name: String { target.name.value }
  private var location: SourceLocation { target.name.location }
  private var nodes: [K3sNode] { cluster.nodes(at: location, for: .apply) }

  private func overrideRemedy(_ section: String, _ setting: String) -> Remedy {
    "add to the target in aws.yaml: k3s: { \(section): { \(setting) } }"
  }
}

// MARK: - Differences between the sites

extension TargetSettingChecks {
  private var overriddenArgumentErrors: [Diagnostic] {
    var errors: [Diagnostic] = []
    let primaryNodes = home.nodes(at: location, for: .apply)
    for node in nodes + elasticNodes {
      guard let peer = primaryNodes.first(where: { $0.role == node.role }) ?? primaryNodes.first
      else { continue }
      for argument in Self.fixedArguments
      where K3sFlags[argument.key]?.applies(to: node.role) == true {
        let wanted = Self.value(of: argument, on: peer)
        guard let entry = target.k3s.settings(of: node.role).entry(argument.key),
          Self.value(of: argument, on: node) != wanted
        else { continue }
        errors.append(
          Diagnostic(
            "a failover target cannot override \"\(argument.name)\" in \(argument.key)",
            reason: "the restored cluster depends on it, and an override replaces the whole list",
            remedy: wanted.map { "list \(argument.name)=\($0) here too" } ?? "remove the argument",
            at: entry.keyLocation))
      }
    }
    return errors.uniqued()
  }

  private static func value(of argument: (key: String, name: String), on node: K3sNode) -> String? {
    node.cluster.settings(of: node.host, node.role).words(of: argument.key)
      .map(ComponentArgument.parse).last { $0.name == argument.name }?.value
  }

  /// The cluster-wide settings in `k3s_config` that the target's servers do not get.
  private var sharedSettingProblems: [Diagnostic] {
    let ownKeys: [String] =
      target.k3s.settings(of: .server).keys + ["etcd-s3-folder", "flannel-external-ip"]
    return home.keysFromHostConfig.compactMap { (key: String) -> Diagnostic? in
      let fallback: String = K3sFlags[key]?.defaultValue ?? ""
      let primary: String = home.serverSettings[key]?.joinedText ?? fallback
      let inherited: String = cluster.serverSettings[key]?.joinedText ?? fallback
      guard !ownKeys.contains(key), primary != inherited else { return nil }
      let isRequired = AWSSpec.K3sOverrides.reasonToKeep(key) != nil || key == "etcd-s3-endpoint"
      return Diagnostic(
        "target \(name) does not inherit the k3s setting \"\(key)\"",
        reason: "it is in a k3s_config variable that only the primary site's servers have",
        remedy: "move it to k3s.server-config in cluster.yaml", at: location,
        severity: isRequired ? .error : .warning)
    }
  }

  private var variablesWarning: Diagnostic? {
    guard !omittedVariables.isEmpty else { return nil }
    return Diagnostic(
      "target \(name) does not inherit these variables: \(shortList(omittedVariables.uniqued()))",
      reason:
        "they appear to contain plaintext credentials, which are not copied to its hosts file",
      remedy: "move them to group_vars/, or encrypt them with ansible-vault", at: location,
      severity: .warning)
  }

  private var settingsWarning: Diagnostic? {
    guard !omittedSettings.isEmpty else { return nil }
    return Diagnostic(
      "target \(name) does not inherit these k3s settings: \(shortList(omittedSettings))",
      reason: "their templates in k3s_config use variables that its instances do not have",
      remedy: "give each variable a fallback with | default(…)", at: location, severity: .warning)
  }

  /// Checks the hook's program in advance, because the hook first runs after the active site has stopped.
  private var hookWarning: Diagnostic? {
    guard let hook = target.hook, let program = words(of: hook.value).first,
      program.contains("/"), isPlain(program, and: "/._-")
    else { return nil }
    let reader = DiskSourceReader()
    let reason = "a failover would stop the primary site, and then fail before any pod starts"
    if (try? reader.isDirectory(at: program)) == true {
      return Diagnostic(
        "the hook \"\(program)\" is a directory", reason: reason,
        remedy: "set hook to the path of a program", at: hook.location, severity: .warning)
    }
    guard !reader.isExecutable(program) else { return nil }
    return Diagnostic(
      "the hook \"\(program)\" is missing or not executable",
      reason: reason,
      remedy:
        "correct the path, which is relative to the working directory, or run: chmod +x \(program)",
      at: hook.location, severity: .warning)
  }

  private var endpointError: Diagnostic? {
    guard cluster.endpoint != cluster.servers.first?.address else { return nil }
    return Diagnostic(
      "target \(name) would use the endpoint and snapshot directory of the primary site",
      reason: "helix_cluster in group_vars replaces the one in the target's hosts file",
      remedy: "move its settings to cluster.yaml", at: location)
  }
}

// MARK: - The network

extension TargetSettingChecks {
  private var flannelError: Diagnostic? {
    let settings = cluster.serverSettings
    let backend: String = settings["flannel-backend"]?.joinedText ?? ""
    let reason: String
    if backend == "host-gw", nodes.count + elasticNodes.count > 1 {
      reason = "host-gw needs a layer 2 network that forwards pod addresses, which a VPC is not"
    } else if backend == "tailscale", settings["vpn-auth"] == nil, settings["vpn-auth-file"] == nil
    {
      reason = "the target does not inherit vpn-auth or vpn-auth-file"
    } else {
      return nil
    }
    return Diagnostic(
      "target \(name) cannot use \"flannel-backend: \(backend)\"", reason: reason,
      remedy: overrideRemedy("server-config", "flannel-backend: vxlan"), at: location)
  }

  private var serviceLBWarning: Diagnostic? {
    let disabled: [String] = cluster.serverSettings["disable"]?.items ?? []
    guard !target.ports.isEmpty, disabled.contains("servicelb"),
      target.k3s.settings(of: .server)["disable"] == nil
    else { return nil }
    let others: [String] = disabled.filter { $0 != "servicelb" }.map { yamlText($0) }
    return Diagnostic(
      "target \(name) inherits \"disable: servicelb\"",
      reason: "without ServiceLB, the target's ports may have no listener",
      remedy: overrideRemedy("server-config", "disable: [\(others.joined(separator: ", "))]"),
      at: location, severity: .warning)
  }
}

// MARK: - The machines

extension TargetSettingChecks {
  /// Returns whether the preparation playbook has a delegated play, or a task that mentions the text.
  private func mayPrepare(_ text: String) -> Bool {
    let items: [PlayItem] = preparation?.plays.flatMap(\.items) ?? []
    return items.contains { (item: PlayItem) -> Bool in
      guard case .tasks(let calls) = item else { return true }
      return calls.flatMap(\.arguments.entries).contains { $0.value.text?.contains(text) == true }
    }
  }

  private var fileProblems: [Diagnostic] {
    let required = Set(nodes.flatMap(\.requiredFiles))
    let paths: [String] = Set(nodes.flatMap(\.undeclaredFiles)).sorted()
    return paths.filter { !mayPrepare($0) }.map { (path: String) -> Diagnostic in
      Diagnostic(
        "nothing writes \(path) on the instances of \(name)",
        reason: "a k3s setting names the file, and k3s can fail to start without it",
        remedy:
          "add it to k3s.files in cluster.yaml, or write it in the target's \"prepare\" playbook",
        at: location, severity: preparation == nil && required.contains(path) ? .error : .warning)
    }
  }

  private var kernelProblem: Diagnostic? {
    guard nodes.contains(where: \.protectsKernelDefaults), !mayPrepare("overcommit_memory") else {
      return nil
    }
    return Diagnostic(
      "nothing sets the kernel parameters for protect-kernel-defaults on the instances of \(name)",
      reason: "the kubelet exits unless they have the values in docs/guides/hardening.md",
      remedy: "set them in the target's \"prepare\" playbook, or "
        + overrideRemedy("config", "protect-kernel-defaults: false"),
      at: location, severity: preparation == nil ? .error : .warning)
  }

  /// A placeholder for the agents of the elastic group, which have no host variables.
  private var elasticNodes: [K3sNode] {
    guard target.autoscale != nil else { return [] }
    return [
      cluster.node(
        .init(host: HostName(ElasticGroup.name), address: ""), .agent, at: location, for: .apply)
    ]
  }

  /// A warning instead of an error, because a failover succeeds without its elastic group.
  private var elasticWarning: Diagnostic? {
    guard let node = elasticNodes.first else { return nil }
    var remedies: [Remedy] = node.undeclaredFiles.map { "add \($0) to k3s.files in cluster.yaml" }
    if node.protectsKernelDefaults {
      remedies.append(overrideRemedy("agent-config", "protect-kernel-defaults: false"))
    }
    guard !remedies.isEmpty else { return nil }
    return Diagnostic(
      "k3s may fail to start on the elastic agents of \(name)",
      reason: "their settings need a prepared host, but no playbook runs on them",
      remedy: remedies.joined(separator: "; and "), at: location, severity: .warning)
  }
}

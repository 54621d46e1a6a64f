import HelixCluster
import HelixModel
import HelixSpec

/// Compares two sets of settings for a node; secrets are compared by fingerprint.
struct K3sConfigComparison {
  let node: K3sNode
  let context: NodeContext
  let fingerprints: any Fingerprinter

  /// Returns whether the installed and desired settings are equivalent.
  ///
  /// On a server with data, k3s ignores `cluster-init` and `server`, so these keys are not compared. They are updated
  /// when the file is rewritten for another reason.
  func areEquivalent(_ installed: K3sSettings, _ wanted: K3sSettings) throws(Diagnostic) -> Bool {
    var installed = installed
    var wanted = wanted
    if node.role == .server, context.membership.isMember {
      installed = installed.without(["cluster-init", "server"])
      wanted = wanted.without(["cluster-init", "server"])
    } else if isClusterAddress(installed["server"]), wanted["server"] != nil {
      installed["server"] = wanted["server"]
    }
    guard Set(installed.values.keys) == Set(wanted.values.keys) else { return false }
    for (key, value) in wanted.values {
      guard let other = installed[key], try fingerprints.areSame(other.words, value.words) else {
        return false
      }
    }
    return true
  }

  /// Returns whether a server with peers would start a new cluster if it lost its data.
  ///
  /// Without etcd data and `server`, k3s starts with an empty SQLite database (pkg/cluster/managed.go,
  /// `assignManagedDriver`).
  func mayReinitialize(_ installed: K3sSettings?, _ wanted: K3sSettings) -> Bool {
    guard node.role == .server, context.membership.isMember, wanted["server"] != nil else {
      return false
    }
    return installed?["cluster-init"]?.texts == ["true"] || installed?["server"] == nil
  }

  /// Returns whether config.yaml contains a declared secret that is not marked as secret.
  ///
  /// Without the marker, the value would be displayed once the inventory stops declaring it.
  func hasUnmarkedSecret(_ installed: InstalledConfig, _ wanted: K3sSettings) throws(Diagnostic)
    -> Bool
  {
    for (key, value) in wanted.values where K3sFlags[key]?.secrecy == .sometimes {
      for case .secret(let name) in value.words
      where try fingerprints.fingerprints(of: .secret(name)).isDisjoint(
        with: installed.recognizedSecrets)
      {
        return true
      }
    }
    return false
  }

  /// Returns whether rewriting an agent's config also replaces a join address that is still valid.
  func updatesJoinAddress(_ installed: K3sSettings?, _ wanted: K3sSettings) -> Bool {
    guard node.role == .agent, let current = installed?["server"], let new = wanted["server"] else {
      return false
    }
    return current.texts != new.texts && isClusterAddress(current)
  }

  /// Returns whether the address belongs to the cluster.
  ///
  /// The address must also respond if the node has not joined yet. Existing agents are exempt, so that a temporary
  /// server outage does not reconfigure and restart all of them.
  private func isClusterAddress(_ value: K3sConfigValue?) -> Bool {
    guard var url = value?.texts.first else { return false }
    if url.hasSuffix("/") { url.removeLast() }
    let cluster = node.cluster
    let state = context.clusterState
    let needsRunningServer = !context.membership.isMember && !state.runningServers.isEmpty
    let servers = (needsRunningServer ? state.runningServers : cluster.servers)
      .filter { $0.host != node.host }.flatMap { (server: K3sCluster.Member) -> [String] in
        // Another operator's SSH configuration may have resolved the server's name.
        let resolved: [String] =
          isIPAddress(server.address) ? [] : state.nodes[server.nodeName]?.addresses ?? []
        return cluster.urls(of: server) + resolved.map(cluster.url(at:))
      }
    return url == cluster.endpointURL && (!needsRunningServer || state.isEndpointServing)
      || servers.contains(url)
  }
}

extension EffectiveSettings {
  /// Returns a warning if a `node-label` item on the host contains several comma-separated labels.
  ///
  /// The item is left unchanged, because helix-infra did not write it.
  func unsplitLabelWarning(on node: K3sNode) -> Diagnostic? {
    all["node-label"]?.texts.first { $0.contains(",") }.map { item in
      Diagnostic(
        "node-label \"\(item)\" on \(node.host) has a comma",
        reason: "k3s reads it as one invalid label, and starts no pod network at its next start",
        remedy:
          "write one label per item in the unit, \(K3sPaths.config) and \(K3sPaths.configDirectory) on that host",
        at: node.place, severity: .warning)
    }
  }
}

extension InstalledConfig {
  /// Returns a warning for a label with a comma, which a rewrite of the file does not remove from a running k3s.
  func splitLabelWarning(on node: K3sNode) -> Diagnostic? {
    settings?["node-label"]?.texts.first { $0.contains(",") }.map { item in
      Diagnostic(
        "\(node.host) may have no pod network",
        reason: "k3s starts none if it was started with the comma in node-label \"\(item)\"",
        remedy: "if its pods are not ready after this apply, run: \(.restart(node.host))",
        at: node.place, severity: .warning)
    }
  }
}

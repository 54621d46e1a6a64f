package import HelixCluster
package import HelixModel
package import HelixPlan
import HelixRollout
package import HelixSpec

/// The first-boot script that joins a new cloud machine to the cluster.
///
/// It writes the same files and starts the same service as `helix.infra.k3s` does on an agent over SSH.
package struct JoinScript {
  /// The configuration that all machines of a group share.
  package struct Group {
    let name: Located<String>
    let labels: [String: String]
    let taints: [String]
    /// The kubelet arguments that replace the agents' arguments of the same name.
    package var kubeletArguments: [String] = []
    /// The library `identity.sh`, which reads a machine's name and provider ID from its cloud.
    let identity: ScriptLibrary
    /// Additional files to write before the agent starts.
    let files: [FileWrite]
    /// Whether the script is kept in a secret store instead of user data, so that it may contain secret files.
    let receivesSecretFiles: Bool

    package init(
      _ name: Located<String>, labels: [String: String], taints: [String], identity: ScriptLibrary,
      files: [FileWrite] = [], receivesSecretFiles: Bool = false
    ) {
      self.name = name
      self.labels = labels
      self.taints = taints
      self.identity = identity
      self.files = files
      self.receivesSecretFiles = receivesSecretFiles
    }
  }

  let cluster: K3sCluster
  let group: Group
  /// The base URL of the k3s release files.
  let mirror: String
  /// The k3s binary, and its image archives if the cluster installs them.
  package let installs: [ArtifactInstall]
  package var token: TemplateText
  /// The address whose route selects `flannel-iface`; nil leaves flannel on the default route.
  package var flannelPeer: String?
  /// The kubelet arguments that helix-infra adds, which are not part of a pool's digest.
  package var defaultKubeletArguments: [String] = []

  package init(
    cluster: K3sCluster, group: Group, mirror: String, installs: [ArtifactInstall],
    token: TemplateText
  ) {
    self.cluster = cluster
    self.group = group
    self.mirror = mirror
    self.installs = installs
    self.token = token
  }

  /// Returns the files that a machine of an architecture downloads, the k3s binary first.
  package static func artifacts(
    of cluster: K3sCluster, machine: String, _ facts: inout FactReader
  ) -> [ArtifactReference] {
    guard let round = try? UpgradeRound.read(cluster, &facts) else { return [] }
    return artifacts(of: cluster, machine: machine, version: round.joinVersion(in: cluster))
  }

  package static func artifacts(of cluster: K3sCluster, machine: String, version: K3sVersion)
    -> [ArtifactReference]
  {
    guard let k3s = ArtifactReference.k3s(version, machine: machine) else { return [] }
    return [k3s]
      + (cluster.images.map { ArtifactReference.images(version, machine: machine, more: $0) } ?? [])
  }

  /// Returns the install path and checksum of each artifact, or throws if a checksum is unknown.
  package static func installs(
    of artifacts: [ArtifactReference], in cluster: K3sCluster, group: String, _ facts: FactReader
  ) throws(Diagnostic) -> [ArtifactInstall] {
    var installs: [ArtifactInstall] = []
    let data = cluster.dataDirectory(of: HostName(group), .agent)
    for artifact in artifacts {
      guard let sha256 = facts.observation.checksums[artifact] else {
        throw Diagnostic(
          "the checksum of \(artifact.file) in release \(artifact.release) is unknown",
          reason: "helix-infra only installs files that it can verify", at: cluster.version.location
        )
      }
      let isK3s = artifact == artifacts[0]
      installs.append(
        ArtifactInstall(
          artifact: artifact, sha256: sha256,
          path: isK3s ? K3sPaths.binary : "\(data.images)/\(artifact.file)",
          mode: isK3s ? "0755" : "0644"))
    }
    return installs
  }

  private var server: String { cluster.endpointURL ?? cluster.url(cluster.servers[0]) }
  package var serverAddress: String { cluster.endpoint ?? cluster.servers[0].address }

  /// A placeholder node that represents every machine of the group.
  private var node: K3sNode {
    K3sNode(
      cluster: cluster, member: .init(host: HostName(group.name.value), address: ""), role: .agent,
      location: group.name.location, operation: .apply)
  }

  /// The settings that all machines of the group share, without the node name and provider ID.
  package var settings: K3sSettings {
    var settings = unsplitSettings.withSplitLabelsAndTaints
    settings.append(defaultKubeletArguments, to: "kubelet-arg")
    return settings
  }

  /// The shared settings before labels and taints are split at commas; the pool digest is computed from this form.
  package var unsplitSettings: K3sSettings {
    var settings = cluster.agentSettings
    settings["token-file"] = .text(K3sPaths.token)
    settings["server"] = .text(server)
    settings.append(
      group.labels.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }, to: "node-label")
    settings.append(group.taints, to: "node-taint")
    let replaced = Set(group.kubeletArguments.map { ComponentArgument.parse($0).name })
    settings["kubelet-arg"]?.words.removeAll { word in
      guard case .text(let text) = word else { return false }
      return replaced.contains(ComponentArgument.parse(text).name)
    }
    settings.append(group.kubeletArguments, to: "kubelet-arg")
    return settings.withoutRoleLabels
  }

  /// Whether k3s itself starts the VPN that leads to the cluster (k3s pkg/vpn/vpn.go).
  package var startsVPN: Bool {
    ["vpn-auth", "vpn-auth-file"].contains { cluster.agentSettings[$0] != nil }
  }

  /// The entries of `k3s.files` that the script writes.
  package var declaredFiles: [K3sFile] {
    cluster.files(of: .agent).filter { group.receivesSecretFiles || !$0.isSecret }
  }

  /// Removes comments and indentation from a bundled script, because user data has a size limit.
  static func minified(_ script: String) -> String {
    script.split(separator: "\n").map { String($0.drop { $0 == " " }) }
      .filter { !$0.hasPrefix("# ") || $0.contains(GeneratedFile.marker) }.map { "\($0)\n" }
      .joined()
  }

  /// The complete script: functions with the files and commands of the k3s role, followed by `program`.
  package var script: TemplateText {
    let setup = K3sUnit(node: node).newHostSetup
    let registries = cluster.registries.map {
      FileWrite(path: K3sPaths.registries, content: $0.content, mode: "0600")
    }
    // Omit the uninstall script, because cloud machines are deleted instead.
    let unitFiles = setup.files.filter { $0.path != K3sPaths.uninstallScript(.agent) }
    let files =
      [registries].compactMap(\.self)
      + (unitFiles + group.files).map { file in
        var file = file
        if file.mode == "0755" {
          file.content = TemplateText(Self.minified(file.content.displayText))
        }
        return file
      }
    let writes =
      files.map { writeCommand($0.path, $0.mode, $0.content) }
      + declaredFiles.map(writeCommand(for:))
    let flannel = flannelPeer.map { [renderScript(.joinFlannel(peer: $0))] }
    let start =
      ((flannel ?? []) + setup.scripts).map { "(\n\($0)\n)" }
      + [ServiceSteps.startScript("\(K3sNodeRole.agent.service).service")]
    return """
      #!/bin/sh
      # Makes this machine a node of \(cluster.name); written by helix-infra
      put_config() {
      \(writeCommand(K3sPaths.token, "0600", token.followed(by: "\n")))
      \(writeCommand(K3sPaths.config, "0600", settings.rendered))
      }
      put_files() {
      \(joinedLines(writes))}
      start_agent() {
      \(start.joined(separator: "\n"))
      }
      \(program)

      """
  }

  /// The main part of the script, which differs between groups only in its inputs.
  var program: String {
    renderScript(
      .joinMachine(
        cluster: cluster.name, server: startsVPN ? "" : server, serverHost: serverAddress,
        setsNodeIP: setsNodeIP,
        arguments: installs.flatMap { [url(of: $0.artifact), $0.path, $0.sha256, $0.mode] },
        identity: group.identity))
  }

  /// Whether the script sets `node-ip`.
  ///
  /// With `flannel-iface`, its own VPN or dual-stack, k3s chooses the addresses. `NodeSettings` has this rule for inventory hosts.
  private var setsNodeIP: Bool {
    let families = (cluster.serverSettings["cluster-cidr"]?.items ?? []).map { $0.contains(":") }
    return cluster.agentSettings["flannel-iface"] == nil && !startsVPN && Set(families).count < 2
  }

  private func url(of artifact: ArtifactReference) -> String {
    let segments = [artifact.release, artifact.file].map {
      SecretName.Coding.encodedForURLs.applied(to: $0) ?? $0
    }
    return ([mirror] + segments).joined(separator: "/")
  }

  private func writeCommand(_ path: String, _ mode: String, _ content: TemplateText) -> TemplateText
  {
    "put \(mode) \(path) <<'end_of_file'\n\(content)end_of_file"
  }

  /// Returns a command that writes the file from base64, because its text could end a here-document or a MIME part.
  private func writeCommand(for file: K3sFile) -> TemplateText {
    let encoded: TemplateText = file.content.coded(.encodedInBase64) ?? ""
    return "echo '\(encoded)' | base64 -d | put 0600 \(file.path)"
  }

  private func joinedLines(_ texts: [TemplateText]) -> TemplateText {
    texts.reduce("") { $0.followed(by: $1).followed(by: "\n") }
  }
}

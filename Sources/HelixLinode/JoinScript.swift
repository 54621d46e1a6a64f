import HelixCloud
import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// The user data with which a new machine makes itself a node.
///
/// cloud-init runs it once, at the first boot. What it writes and starts is what `helix.infra.k3s`
/// writes and starts on an agent over SSH.
struct JoinScript {
  let cluster: K3sCluster
  let pool: LinodeSpec.Pool
  /// Where release files are downloaded from.
  let mirror: String
  /// k3s and, where nodes get them, its image archives.
  let installs: [ArtifactInstall]
  var token: TemplateText

  private var server: String { cluster.endpointURL ?? cluster.url(cluster.servers[0]) }
  private var serverAddress: String { cluster.endpoint ?? cluster.servers[0].address }

  /// A node that stands for all of the pool.
  private var node: K3sNode {
    K3sNode(
      cluster: cluster, member: .init(host: HostName(pool.name.value), address: ""), role: .agent,
      location: pool.name.location)
  }

  /// The user's part and ours, each with its kind told by its first line.
  ///
  /// cloud-init runs scripts in the order of their names, those of a cloud-config as `runcmd`.
  var userData: TemplateText {
    let parts = [pool.userData?.value, script].compactMap(\.self)
    let boundary = "==helix-infra=="
    let texts = parts.map { part -> TemplateText in
      """
      --\(boundary)
      Content-Type: text/plain; charset="utf-8"
      Content-Transfer-Encoding: 8bit
      Content-Disposition: attachment; filename="\(part == script ? "zz-helix-infra" : "user-data")"

      \(part)

      """
    }
    let head: TemplateText = """
      Content-Type: multipart/mixed; boundary="\(boundary)"
      MIME-Version: 1.0


      """
    let whole = texts.reduce(head) { $0.followed(by: $1) }.followed(by: "--\(boundary)--\n")
    return TemplateText(joining: whole.parts)
  }

  /// The settings of every machine of the pool, but its name and its provider id.
  var settings: K3sSettings {
    var settings = cluster.agentSettings
    settings["token-file"] = .text(K3sPaths.token)
    settings["server"] = .text(server)
    let labels = pool.labels.merging([PoolSizes.label: pool.name.value]) { _, new in new }
    settings.append(
      labels.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }, to: "node-label")
    settings.append(pool.taints, to: "node-taint")
    return settings
  }

  /// Removes comments and indentation from one of our scripts, since user data has a size limit.
  static func compact(_ script: String) -> String {
    script.split(separator: "\n").map { String($0.drop { $0 == " " }) }
      .filter { !$0.hasPrefix("# ") || $0.contains(GeneratedFile.mark) }.map { "\($0)\n" }.joined()
  }

  /// The program, after the functions with its files and the commands of the k3s role.
  var script: TemplateText {
    let setup = K3sUnit(node: node).setupOfNewHost
    let registries = cluster.registries.map {
      FileWrite(path: K3sPaths.registries, content: $0.content, mode: "0600")
    }
    // A pool's machine is deleted, never uninstalled.
    let own = setup.files.filter { $0.path != K3sPaths.uninstallScript(.agent) }
    let files =
      [registries].compactMap(\.self)
      + (own + MetadataRules.files).map { file in
        var file = file
        if file.mode == "0755" { file.content = TemplateText(Self.compact(file.content.shown)) }
        return file
      }
    let start =
      setup.scripts.map { "(\n\($0)\n)" }
      + [ServiceSteps.startOrder("\(K3sNodeRole.agent.service).service")]
    return """
      #!/bin/sh
      # Makes this machine a node of \(cluster.name); written by helix-infra
      put_config() {
      \(put(K3sPaths.token, "0600", token.followed(by: "\n")))
      \(put(K3sPaths.config, "0600", settings.rendered))
      }
      put_files() {
      \(joined(files.map { put($0.path, $0.mode, $0.content) }))}
      start_agent() {
      \(start.joined(separator: "\n"))
      }
      \(program)

      """
  }

  /// The part that is the same for every pool, apart from its inputs.
  var program: String {
    renderScript(
      PackageResources.join_pool_machine_sh,
      [
        "cluster": cluster.name, "server": server, "server_host": serverAddress,
        "sets_node_ip": setsNodeIP,
      ], arguments: installs.flatMap { [url(of: $0.artifact), $0.path, $0.sha256, $0.mode] })
  }

  /// k3s chooses the addresses itself with `flannel-iface` or dual-stack, as on hosts (`NodeSettings`).
  private var setsNodeIP: Bool {
    let families = (cluster.serverSettings["cluster-cidr"]?.items ?? []).map { $0.contains(":") }
    return cluster.agentSettings["flannel-iface"] == nil && Set(families).count < 2
  }

  private func url(of artifact: ArtifactReference) -> String {
    let segments = [artifact.release, artifact.file].map {
      SecretName.Coding.encodedForURLs.applied(to: $0) ?? $0
    }
    return ([mirror] + segments).joined(separator: "/")
  }

  private func put(_ path: String, _ mode: String, _ content: TemplateText) -> TemplateText {
    "put \(mode) \(path) <<'end_of_file'\n\(content)end_of_file"
  }

  private func joined(_ texts: [TemplateText]) -> TemplateText {
    texts.reduce("") { $0.followed(by: $1).followed(by: "\n") }
  }
}

extension K3sSettings {
  /// The words of a list, under whichever of its two spellings it stands.
  func words(of key: String) -> [String] { (self[key] ?? self["\(key)+"])?.texts ?? [] }

  /// Adds words to a list, under whichever of its two spellings it stands.
  fileprivate mutating func append(_ words: [String], to key: String) {
    guard !words.isEmpty else { return }
    let key = self["\(key)+"] == nil ? key : "\(key)+"
    let there = self[key]?.words ?? []
    self[key] = K3sConfigValue(words: there + words.map { .text($0) }, isList: true)
  }
}

/// Keeps pods away from Linode's metadata service, which gives a machine's user data to whoever asks on it.
///
/// The addresses are those of cloud-init's DataSourceAkamai.py. The rules are routing rules because Cilium's
/// host routing bypasses iptables (docs.cilium.io, "eBPF Host-Routing") and asks the kernel for routes
/// (bpf/lib/fib.h). systemd-networkd deletes what others have set up, but for the protocol `kernel`
/// (networkd-routing-policy-rule.c).
enum MetadataRules {
  private static let script = "/usr/local/sbin/helix-infra-metadata"

  /// A script, and the drop-in that runs it whenever the agent starts.
  static let files = [
    FileWrite(path: script, content: TemplateText(text), mode: "0755"),
    FileWrite(
      path: "/etc/systemd/system/\(K3sNodeRole.agent.service).service.d/metadata.conf",
      content: TemplateText("[Service]\nExecStartPre=\(script)\n")),
  ]

  static let text = String(decoding: PackageResources.block_metadata_sh, as: UTF8.self)
}

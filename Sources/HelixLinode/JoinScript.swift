import HelixCloud
import HelixK3s
import HelixModel
import HelixPlan
import HelixSpec

/// The user data with which a new machine joins the cluster.
///
/// cloud-init runs it once, at the first boot. It writes the same files and starts the same service as
/// `helix.infra.k3s` does on an agent over SSH.
struct JoinScript {
  let cluster: K3sCluster
  let pool: LinodeSpec.Pool
  /// The base URL of the k3s release files.
  let mirror: String
  /// The k3s binary, and its image archives if the cluster installs them.
  let installs: [ArtifactInstall]
  var token: TemplateText

  private var server: String { cluster.endpointURL ?? cluster.url(cluster.servers[0]) }
  private var serverAddress: String { cluster.endpoint ?? cluster.servers[0].address }

  /// A placeholder node that represents every machine of the pool.
  private var node: K3sNode {
    K3sNode(
      cluster: cluster, member: .init(host: HostName(pool.name.value), address: ""), role: .agent,
      location: pool.name.location)
  }

  /// A MIME document with the user's part and the join script; the first line of each part determines its type.
  ///
  /// cloud-init runs scripts in the order of their names, and names the script of a cloud-config `runcmd`.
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

  /// The settings that all machines of the pool share, without the node name and provider ID.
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

  /// The complete script: functions with the files and commands of the k3s role, followed by `program`.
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
      + [ServiceSteps.startScript("\(K3sNodeRole.agent.service).service")]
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
  /// Returns the items of a list setting, whether it is written as `key` or `key+`.
  func words(of key: String) -> [String] { (self[key] ?? self["\(key)+"])?.texts ?? [] }

  /// Appends items to a list setting, whether it is written as `key` or `key+`.
  fileprivate mutating func append(_ words: [String], to key: String) {
    guard !words.isEmpty else { return }
    let key = self["\(key)+"] == nil ? key : "\(key)+"
    let existing = self[key]?.words ?? []
    self[key] = K3sConfigValue(words: existing + words.map { .text($0) }, isList: true)
  }
}

/// Blocks pods from Linode's metadata service, which returns a machine's user data to any process on it.
///
/// The addresses come from cloud-init's DataSourceAkamai.py. The rules are routing rules because Cilium's host routing
/// bypasses iptables (docs.cilium.io, "eBPF Host-Routing") and looks up routes in the kernel (bpf/lib/fib.h).
/// systemd-networkd deletes foreign rules unless their protocol is `kernel` (networkd-routing-policy-rule.c).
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

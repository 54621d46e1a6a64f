import HelixCluster
import HelixK3s
import HelixLinodeAPI
import HelixModel
import HelixPlan
import HelixSpec

extension JoinScript {
  /// Creates the script for the machines of a pool.
  init(
    cluster: K3sCluster, pool: LinodeSpec.Pool, mirror: String, installs: [ArtifactInstall],
    token: TemplateText
  ) {
    let group = Group(
      pool.name, labels: pool.labels.merging([PoolSizes.label: pool.name.value]) { _, new in new },
      taints: pool.taints, identity: PackageResources.linode_identity_sh, files: MetadataRules.files
    )
    self.init(cluster: cluster, group: group, mirror: mirror, installs: installs, token: token)
  }

  /// Returns a MIME document with the user's part and the join script; the first line of each part determines its type.
  ///
  /// cloud-init runs scripts in the order of their names, and names the script of a cloud-config `runcmd`.
  func userData(of pool: LinodeSpec.Pool) -> TemplateText {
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

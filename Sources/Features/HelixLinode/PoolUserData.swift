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
      taints: pool.taints, identity: .linodeIdentity, files: MetadataRules.files
    )
    self.init(cluster: cluster, group: group, mirror: mirror, installs: installs, token: token)
  }

  /// Returns a multipart MIME document that contains the pool's user data and the join script.
  ///
  /// cloud-init detects each part's type from its first line, and runs scripts in name order. The join script's name
  /// sorts after `runcmd`, the script that cloud-init generates from a cloud-config.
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

/// The routing rules that block pods from Linode's metadata service.
///
/// The service returns a machine's user data to any process on the machine. Its addresses are taken from cloud-init's
/// DataSourceAkamai.py.
///
/// iptables rules would not work: Cilium's host routing bypasses iptables (docs.cilium.io, "eBPF Host-Routing"), but
/// still looks up routes in the kernel (bpf/lib/fib.h). The rules use the protocol `kernel`, because systemd-networkd
/// would otherwise delete them (networkd-routing-policy-rule.c).
enum MetadataRules {
  private static let script = "/usr/local/sbin/helix-infra-metadata"

  /// The script that adds the rules, and a systemd drop-in that runs it before the agent starts.
  static let files = [
    FileWrite(path: script, content: TemplateText(text), mode: "0755"),
    FileWrite(
      path: "/etc/systemd/system/\(K3sNodeRole.agent.service).service.d/metadata.conf",
      content: TemplateText("[Service]\nExecStartPre=\(script)\n")),
  ]

  static let text = Script.blockMetadata.source
}

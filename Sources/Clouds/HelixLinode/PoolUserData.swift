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
    let label = [MachineTemplate.poolLabel: pool.name.value]
    var group = Group(
      pool.name, labels: pool.labels.merging(label) { _, new in new }, taints: pool.taints,
      identity: .linodeIdentity, files: MetadataRules.files)
    group.kubeletArguments = pool.kubeletArguments
    self.init(cluster: cluster, group: group, mirror: mirror, installs: installs, token: token)
  }

  /// Returns the document that contains the pool's user data and the join script.
  ///
  /// cloud-init runs scripts in name order. The join script's name sorts after `runcmd`, the script that cloud-init
  /// generates from a cloud-config.
  func userData(of pool: LinodeSpec.Pool) -> TemplateText {
    // k3s logs only to the journal, and the console is all that a user can read without logging in.
    let report: TemplateText =
      "systemd-run --on-active=90 -pStandardOutput=tty journalctl --no-pager -n40 -uk3s-agent\n"
    let own = pool.userData.map { [(name: "user-data", text: $0.value)] } ?? []
    return UserData.document(own + [(name: "zz-helix-infra", text: script.followed(by: report))])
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

  static let text = ScriptSource.blockMetadata.text
}

import HelixModel
import HelixPlan
import TestSupport
import Testing

@testable import HelixApp
@testable import HelixCLI

@Suite("fact requests for the example's prepare playbook")
struct PrepareFactRequestsTests {
  @Test("requests each fact that the tasks need exactly once per host")
  func requests() throws {
    let folder = repository.path
    let project = try Project.load(
      PlanRequest(
        inventory: "\(folder)/inventory", playbooks: ["\(folder)/playbooks/prepare.yaml"]),
      catalogue: .all,
      vault: .configured())
    #expect(project.hosts.count == 7)
    for host in project.hosts {
      #expect(project.desired.requiredFacts[host]?.map(\.id.rawValue).sorted() == Self.queries)
    }
  }

  private static let queries = [
    "account", "file:/etc/motd", "file:/etc/motd/motd.j2",
    "file:/etc/systemd/journald.conf.d/50-k3s.conf",
    "followed-attributes:/etc/systemd/journald.conf.d", "hostname", "kernel-module:br_netfilter",
    "kernel-module:overlay", "package:jq libnss-myhostname nfs-common open-iscsi", "swap",
    "sysctl:fs.inotify.max_user_instances in /etc/sysctl.d/90-k3s.conf",
    "sysctl:fs.inotify.max_user_watches in /etc/sysctl.d/90-k3s.conf",
    "sysctl:kernel.panic in /etc/sysctl.d/90-k3s.conf",
    "sysctl:kernel.panic_on_oops in /etc/sysctl.d/90-k3s.conf",
    "sysctl:net.bridge.bridge-nf-call-iptables in /etc/sysctl.d/90-k3s.conf",
    "sysctl:net.ipv4.ip_forward in /etc/sysctl.d/90-k3s.conf",
    "sysctl:vm.overcommit_memory in /etc/sysctl.d/90-k3s.conf",
    "sysctl:vm.panic_on_oom in /etc/sysctl.d/90-k3s.conf", "timezone:Etc/UTC",
    "unit:apt-daily-upgrade.timer",
  ]
}

import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Moves the applications of Tests/Lab/fixture, on a cluster whose settings depend on the primary site.
  @Suite("failover of a populated cluster", .long)
  struct FailoverApplicationTests {
    private static let auditSettings = """
        files:
          - path: /etc/rancher/k3s/audit.yaml
            role: server
            content: |
              apiVersion: audit.k8s.io/v1
              kind: Policy
              rules: [{ level: Metadata, verbs: [create], namespaces: [ledger] }]
        server-config:
          kube-apiserver-arg:
            - audit-policy-file=/etc/rancher/k3s/audit.yaml
            - audit-log-path=/var/log/k3s-audit.log

      """

    private static let targetSettings = [
      "prepare: playbooks/target.yaml",
      "k3s: { config: { kubelet-arg: [max-pods=77] }, server-config: { disable: [traefik] } }",
      "hook: sh -e hook",
      "restore: { velero: { schedule: daily }, pause: [ledger/operator] }",
      "checks: [sh -e check]",
    ]

    /// The example playbook, and a delegated play that reboots the machines.
    private static let preparation = """
      - import_playbook: prepare.yaml
      - hosts: all
        become: true
        gather_facts: false
        tasks:
          - command: cp /proc/sys/kernel/random/boot_id /etc/first-boot
          - reboot: { reboot_timeout: 120 }
      """

    /// The patch that makes the webhook reject the pause of a workload while it is down, as Kyverno's does.
    private static let webhookPatch = """
      [{"op": "add", "path": "/webhooks/0/rules/-", "value": {"apiGroups": ["apps"], "apiVersions": ["v1"],
        "resources": ["deployments", "statefulsets"], "operations": ["UPDATE"]}}]
      """

    private let site: FailoverLab
    private var workingCopy: WorkingCopy { site.workingCopy }

    init() throws { site = try FailoverLab() }

    /// A shell function that runs a command on a lab host.
    private var onHostFunction: String {
      let options = "--dir '\(site.lab.folder.path)' --name '\(site.lab.name)'"
      return #"on() { '\#(Lab.script)' exec "$1" \#(options) -- sh -c "$2"; }"#
    }

    /// Changes a workload that the webhook guards, and logs the run with the number of scheduler processes.
    private var hookScript: String {
      """
      \(onHostFunction)
      case $HELIX_SITE in home) server=master-1 ;; *) server=worker-3 ;; esac
      kubectl -n ledger annotate --overwrite deployment/app "site=$HELIX_SITE"
      echo "$HELIX_SITE $HELIX_DRILL $(on $server '\(Self.schedulerCount)')" >>hook-runs
      """
    }

    /// The command that counts the schedulers: a process in the stand-in, and a port in the official k3s.
    private static let schedulerCount =
      "{ pgrep -x kube-scheduler; ss -Hltn sport = :10259; } | wc -l"

    /// Saves the rows, because a drill deletes its machines.
    private let checkScript = """
      case $HELIX_ADDRESS in 203.0.113.7) set -- 10.77.0.21 ;; *) set -- "$HELIX_ADDRESS" ;; esac
      curl -fsS -m 20 -o answer "http://$1:30081/cgi-bin/ledger/rows"
      """

    private func text(of path: String) throws -> String {
      try String(contentsOf: workingCopy.folder.appending(path: path), encoding: .utf8)
    }

    private func createCluster() throws -> Applications {
      try workingCopy.write(Self.preparation, to: "playbooks/target.yaml")
      try workingCopy.write(hookScript, to: "hook")
      try workingCopy.write(checkScript, to: "check")
      try workingCopy.write(
        #"k3s_config: { node-ip: "{{ ansible_host }}" }"#,
        to: "inventory/group_vars/k3s_cluster.yaml")
      try workingCopy.editClusterFile {
        $0 = $0.replacing("  server-config:\n", with: Self.auditSettings)
      }
      try site.declareTarget(Self.targetSettings)
      let applications = try Applications(formingClusterOf: workingCopy)
      try site.installVelero()
      try site.kubectl(
        "master-1",
        "patch validatingwebhookconfiguration ledger --type json -p '\(Self.webhookPatch)'")
      return applications
    }

    /// Starts Velero for the server at an address; a restored cluster accepts the primary site's credentials.
    private func startVelero(at address: String) throws -> RunningProcess {
      let kubeconfig = try text(of: ".helix-infra/kubeconfig")
      try workingCopy.write(
        kubeconfig.replacing(ExampleOptions.virtualIP, with: address), to: address)
      return try site.startVelero(kubeconfig: workingCopy.folder.appending(path: address))
    }

    /// Expects that the last health check, which runs before traffic is switched, saw every acknowledged row.
    private func expectCheckSawAllRows() throws {
      let seen = Set(try site.consumeHealthCheckOutput().split(separator: "\n"))
      let acknowledged = Set(try text(of: "acknowledged-rows").split(separator: "\n"))
      #expect(!acknowledged.isEmpty && acknowledged.isSubset(of: seen))
    }

    /// Expects that a move has applied the site's settings, and has left nothing paused.
    private func expectSettings(of name: String, on server: String, maxPods: Int) throws {
      func field(_ objects: String, _ path: String) throws -> String {
        try site.kubectl(server, "-n ledger get \(objects) -o 'jsonpath={\(path)}'")
      }
      #expect(try field("deployment/app", ".metadata.annotations.site") == name)
      #expect(try field("nodes", ".items[*].status.capacity.pods") == "\(maxPods) \(maxPods)")
      #expect(try field("deployments,statefulsets", ".items[*].spec.replicas") == "1 1 1 1")
      let webhook = "validatingwebhookconfiguration/ledger"
      #expect(try field(webhook, ".webhooks[0].failurePolicy") == "Fail")
      #expect(try field(webhook, ".webhooks[0].timeoutSeconds") == "10")
      #expect(try site.lab.shell(server, Self.schedulerCount).output == "1\n")
      #expect(try site.lab.shell(server, "grep -q db-0 /var/log/k3s-audit.log").status == 0)
    }

    private func k3sConfig(on host: String) throws -> String {
      try site.lab.shell(host, "cat /etc/rancher/k3s/config.yaml").output
    }

    private func runDrill() throws {
      try site.failover("drill", "--auto-approve", "pilot-light")
      try expectCheckSawAllRows()
      let status = try site.failover("status")
      #expect(status.output.contains("drill     last passed"), "\(status.all)")
    }

    private func failOverFromDeadSite() throws {
      for host in workingCopy.hosts { try site.lab.control("kill", host) }
      try site.failover("apply", "--auto-approve", "pilot-light")
      try expectCheckSawAllRows()
      try expectSettings(of: "pilot-light", on: "worker-3", maxPods: 77)
      #expect(try site.dnsRecord == "10.77.0.24")
      #expect(try text(of: FailoverLab.hostsFile).contains("ec2-10-77-0-23."))
      for host in ["worker-3", "worker-4"] {
        let config = try k3sConfig(on: host)
        #expect(config.contains("max-pods=77") && !config.contains("servicelb"), "\(config)")
        #expect(try site.lab.shell(host, "test -f /etc/sysctl.d/90-k3s.conf").status == 0)
        let hasRebooted = "grep -vFf /proc/sys/kernel/random/boot_id /etc/first-boot"
        #expect(try site.lab.shell(host, hasRebooted).status == 0)
      }
    }

    private func failBack() throws {
      for host in workingCopy.hosts { try site.lab.control("start", host) }
      try site.failover("back", "--auto-approve", "pilot-light")
      try expectCheckSawAllRows()
      try expectSettings(of: "home", on: "master-1", maxPods: 110)
      #expect(try site.dnsRecord == "203.0.113.7")
      let config = try k3sConfig(on: "master-1")
      #expect(config.contains("node-ip") && config.contains("servicelb"), "\(config)")
    }

    @Test("keeps every backed-up row through a drill, a failover from a dead site and a failback")
    func drillFailoverAndFailback() throws {
      let applications = try createCluster()
      let velero = try ["10.77.0.11", "10.77.0.23"].map { try startVelero(at: $0) }
      defer { for server in velero { server.signal(SIGTERM) } }
      try site.takeScheduledBackup()
      let saved = try workingCopy.helix("etcd", "save", "--auto-approve")
      try #require(saved.status == 0, "\(saved.all)")

      try runDrill()
      try failOverFromDeadSite()
      // This also adds a row, which only the failback's final backup has.
      try applications.expectWorking(
        on: "worker-3", planning: ["--inventory", FailoverLab.hostsFile, "playbooks/k3s.yaml"])
      try failBack()
      try applications.expectWorking()
      #expect(
        try text(of: "hook-runs") == "pilot-light true 0\npilot-light false 0\nhome false 0\n")
      site.expectNoDeniedRequest()
    }
  }
}

import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Each drill causes an outage, then runs the command suggested in the `fix:` line.
  @Suite("outage drills", .long)
  struct OutageDrillTests {
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
    }

    @Test("the suggested commands recover from a dead server and from lost quorum")
    func deadServers() throws {
      try workingCopy.writeInventory(servers: 3, agents: 1)
      try workingCopy.newCluster()
      try recoverFromDeadServer()
      try recoverFromLostQuorum()
    }

    @Test("the suggested commands work for a crash loop, a full disk and a blocking firewall")
    func brokenHosts() throws {
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try workingCopy.newCluster()
      try diagnoseCrashLoop()
      try diagnoseFullDisk()
      try recoverFromFirewallBlock()
    }

    // MARK: - Drills

    private func recoverFromDeadServer() throws {
      try workingCopy.powerOff("master-3")
      let command = try suggestedCommand(for: "no etcd member can restart", reportedBy: "status")
      try #require(command == "helix-infra apply --lost master-3")
      try runInTerminal(command, answering: "master-3")
      try workingCopy.writeInventory(servers: 2, agents: 1)
      try requireHealthy()
    }

    /// Powers off one of the two remaining etcd members, and recovers from the lost quorum.
    private func recoverFromLostQuorum() throws {
      try runSetupScript("master-1", "k3s kubectl create configmap kept")
      try lab.control("kill", "master-2")
      let command = try suggestedCommand(for: "error: etcd has lost quorum", reportedBy: "status")
      try #require(command == "helix-infra apply --lost master-2")
      // The first run restores quorum, and the second applies the remaining changes.
      try runInTerminal(command, answering: "master-2", expecting: 3)
      try runInTerminal(command, answering: "master-2")
      try workingCopy.writeInventory(servers: 1, agents: 1)
      try requireHealthy()
      try runSetupScript("master-1", "k3s kubectl get configmap kept")
    }

    private func diagnoseCrashLoop() throws {
      let directory = "/etc/rancher/k3s/config.yaml.d"
      let restart = "systemctl --no-block restart k3s-agent"
      try runSetupScript(
        "worker-1",
        """
        mkdir -p \(directory)
        echo 'kubelet-arg: [max-pods=many]' >\(directory)/drill.yaml
        \(restart)
        """)
      let log = try runInTerminal(
        try suggestedCommand(for: "crash loop on worker-1", reportedBy: "status"))
      #expect(log.contains(/level=fatal[^\r\n]*max-pods/), "\(log)")
      try runSetupScript("worker-1", "rm \(directory)/drill.yaml; \(restart)")
      try requireHealthy()
    }

    /// Fills a small file system by writing to a local volume, and runs the suggested command.
    ///
    /// The k3s directories do not fit on that file system, so they are bind-mounted.
    private func diagnoseFullDisk() throws {
      let volume = "/var/lib/rancher/k3s/storage/pvc-drill"
      try runSetupScript(
        "worker-1",
        """
        mkdir /mnt/k3s
        mount --bind /var/lib/rancher/k3s /mnt/k3s
        mount -t tmpfs -o size=4m tmpfs /var/lib/rancher
        mkdir -p \(volume)
        cd /mnt/k3s
        for name in agent data; do
          [ -d $name ] || continue
          mkdir /var/lib/rancher/k3s/$name
          mount --bind $name /var/lib/rancher/k3s/$name
        done
        ! head -c 5M /dev/zero >\(volume)/log
        """)
      defer { _ = try? lab.shell("worker-1", "umount -l /var/lib/rancher /mnt/k3s") }
      let sizes = try runInTerminal(
        try suggestedCommand(for: "low disk space on worker-1", reportedBy: "status"))
      #expect(sizes.contains(volume), "\(sizes)")
    }

    private func recoverFromFirewallBlock() throws {
      // Disable the firewall afterwards. Its rules belong to the node's network namespace and survive a reinstallation.
      defer { _ = try? lab.shell("master-1", "ufw disable") }
      // Block all nodes. Allow only 10.77.0.1, the address of both the workstation and the load balancer.
      try runSetupScript(
        "master-1", "apt-get install --yes ufw; ufw allow from 10.77.0.1; ufw --force enable")
      // Restart the agent, because the firewall does not block established connections.
      try runSetupScript("worker-1", "systemctl --no-block restart k3s-agent")
      let probe = "curl -sk --noproxy '*' -m 3 https://10.77.0.11:6443/ping"
      try #require(try lab.shell("worker-1", probe).status != 0)
      try runInTerminal(try suggestedCommand(for: "ufw on master-1", reportedBy: "plan"))
      try runSetupScript("worker-1", probe)
      try requireHealthy()
    }

    // MARK: - Running suggested commands

    /// Runs `subcommand` until it reports `problem`, and returns the command suggested in the `fix:` line.
    private func suggestedCommand(for problem: String, reportedBy subcommand: String) throws
      -> String
    {
      var output = ""
      var command: String?
      // Limit the number of attempts. `pollBlocking` counts only sleep time toward its timeout, so it would allow
      // hundreds of runs.
      var attempts = 60
      _ = try pollBlocking {
        attempts -= 1
        output = try workingCopy.helix(subcommand).all
        let fix = output.components(separatedBy: "\n")
          .drop { !$0.contains(problem) || !$0.contains(/(error|warning):/) }
          .first { $0.hasPrefix("fix: ") }
        command = fix?.firstMatch(of: /: (helix-infra .*)/).map { String($0.output.1) }
        return command != nil || attempts == 0
      }
      return try #require(command, "no command for \"\(problem)\" in:\n\(output)")
    }

    /// Runs a command in a terminal, answers any approval prompt, and returns the terminal output.
    @discardableResult
    private func runInTerminal(
      _ command: String, answering answer: String = "", expecting status: Int = 0
    )
      throws -> String
    {
      let directory = URL(fileURLWithPath: helixInfra).deletingLastPathComponent().path
      let shell = ["sh", "-c", "PATH=$0:$PATH; export NO_COLOR=1; \(command)", directory]
      let result = try workingCopy.runInLab(
        "python3", ExpectScript.arguments(typing: "\(answer)\n", at: "is accepted: ", into: shell))
      try #require(result.output.hasSuffix(" \(status)\n"), "\(command)\n\(result.all)")
      return result.output
    }

    private func requireHealthy() throws {
      var output = ""
      let isHealthy = try pollBlocking {
        let status = try workingCopy.helix("status")
        output = status.all
        return status.status == 0
      }
      try #require(isHealthy, "\(output)")
    }

    private func runSetupScript(_ host: String, _ script: String) throws {
      let result = try lab.shell(host, "set -e\n\(script)")
      try #require(result.status == 0, "\(script)\n\(result.all)")
    }
  }
}

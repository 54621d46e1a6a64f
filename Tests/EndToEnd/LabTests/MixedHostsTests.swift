import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Hosts are customized with the scripts in Tests/Lab/profiles.
  @Suite("a cluster of heterogeneous hosts")
  struct MixedHostsTests {
    private static let password = "canary sudo's \\password"
    /// The proxy host, which is not part of the cluster.
    private static let proxyHost = "worker-4"
    private static let proxy = "http://10.77.0.24:8888"
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      // The virtual IP would install curl on the server that is meant to have only wget.
      workingCopy = try WorkingCopy(lab, ExampleOptions(endpoint: .loadBalancer))
    }

    @Test(
      "installs and resets three nodes with a mix of shell, sudo, locale and proxy settings",
      .long)
    func combinedProfiles() throws {
      try prepareHosts([
        "master-1": ["sudo-rs", "behind-proxy"], "worker-1": ["hardened", "german", "tcsh"],
        "worker-2": ["fish"],
      ])
      try mistypePassword(hardened: "worker-1")
      try installCluster()
      try resetCluster()
      try expectOnlyPackagesUsedTheProxy()
    }

    @Test("installs, rolls back, updates and resets six differently configured hosts", .long)
    func lifecycle() throws {
      try prepareHosts([
        "master-1": ["hardened"], "master-2": ["sudo-rs"], "master-3": ["behind-proxy"],
        "worker-1": ["tcsh"], "worker-2": ["german"], "worker-3": ["fish"],
      ])
      try mistypePassword(hardened: "master-1")
      try installCluster()
      try rollBack()
      try restartAllNodes()
      try updatePackages()
      try resetCluster()
      try expectOnlyPackagesUsedTheProxy()
    }

    private func prepareHosts(_ profiles: [String: [String]]) throws {
      let servers = profiles.keys.count { $0.hasPrefix("master") }
      try workingCopy.writeInventory(servers: servers, agents: profiles.count - servers)
      try lab.install(workingCopy.hosts + [Self.proxyHost])
      try lab.applyProfile("proxy-server", to: Self.proxyHost)
      for (host, names) in profiles {
        for name in names {
          try lab.applyProfile(name, to: host, password: Self.password, proxy: Self.proxy)
        }
      }
      for group in ["master", "worker"] {
        try workingCopy.write("packages: [jq]\n", to: "inventory/group_vars/\(group).yaml")
      }
      try setPassword(Self.password)
      try workingCopy.writeSecret("proxy", Self.proxy)
      try workingCopy.editClusterFile {
        $0 = $0.replacing(
          "\nk3s:\n", with: "\nk3s:\n  environment: { HTTPS_PROXY: { secret: proxy } }\n")
      }
    }

    private func setPassword(_ password: String) throws {
      try workingCopy.write(
        "ansible_become_password: |-\n  \(password)\n", to: "inventory/group_vars/k3s_cluster.yaml")
    }

    /// Checks that a wrong sudo password is sent to only one host, and does not lock the account.
    private func mistypePassword(hardened: String) throws {
      try setPassword("mistyped")
      let applied = try workingCopy.helix("apply", "--auto-approve")
      // The message depends on which host prompts for the password first.
      let isRefused = applied.all.contains(/refused the (same )?password/)
      #expect(applied.status != 0 && isRefused, "\(applied.all)")
      let failures = try lab.shell(hardened, "faillock --user ops | grep -c ' V$'").output
      #expect(["0\n", "1\n"].contains(failures), "\(failures)")
      let attempts = try workingCopy.runOnAllHosts(
        "journalctl -b | grep -c 'pam_unix(sudo:auth): authentication fail'")
      #expect(attempts.values.filter { $0 != "0\n" } == ["1\n"], "\(attempts)")
      try setPassword(Self.password)
    }

    private func installCluster() throws {
      try workingCopy.apply()
      try workingCopy.expectAllNodesReady()
      try workingCopy.expectEmptyPlan()
      let status = try workingCopy.helix("status")
      #expect(status.status == 0 && !status.all.contains("clock"), "\(status.all)")
      let text = #"a\\b !x $HOME 'ä'"#
      let command = #"id -un; printf '%s\n' 'a\\b !x $HOME '\''ä'\'"#
      for host in workingCopy.hosts {
        let result = try workingCopy.helix("exec", "--become", host, "--", command)
        #expect(
          result.output.contains("root\n") && result.output.contains("\(text)\n"), "\(result.all)")
      }
      let process = "$(systemctl show --value -p MainPID k3s k3s-agent | sort -n | tail -n 1)"
      for (host, variables) in try workingCopy.runOnAllHosts(
        "tr '\\0' '\\n' </proc/\(process)/environ")
      {
        #expect(variables.contains("HTTPS_PROXY=\(Self.proxy)\n"), "\(host)")
        #expect(variables.contains(/NO_PROXY=.*10\.77\.0\.0\/24/), "\(host): \(variables)")
      }
    }

    /// Checks the rollback of an invalid setting; the canaries are the hardened server and the agent with tcsh.
    private func rollBack() throws {
      let cluster = try workingCopy.clusterText()
      let files = "cd /etc/rancher/k3s && stat -c '%n %U %a' * && sha256sum *"
      let before = try workingCopy.runOnAllHosts(files)
      for role in ["agent", "server"] {
        try workingCopy.set("kubelet-arg: [max-pods=many]", of: role, in: cluster)
        let applied = try workingCopy.helix("apply", "--auto-approve")
        let isRolledBack = applied.all.contains(/was rolled back|rolled back on/)
        #expect(applied.status != 0 && isRolledBack, "\(applied.all)")
        #expect(try workingCopy.runOnAllHosts(files) == before)
      }
      try workingCopy.editClusterFile { $0 = cluster }
      try workingCopy.expectEmptyPlan()
    }

    private func restartAllNodes() throws {
      let starts = "systemctl show -p ActiveEnterTimestampMonotonic k3s k3s-agent"
      let before = try workingCopy.runOnAllHosts(starts)
      try workingCopy.editClusterFile { $0 = $0.replacing("threshold=55", with: "threshold=56") }
      try workingCopy.apply()
      #expect(try workingCopy.runOnAllHosts(starts).allSatisfy { before[$0.key] != $0.value })
      try workingCopy.expectEmptyPlan()
    }

    private func updatePackages() throws {
      let playbook = "playbooks/rollout-update.yaml"
      for host in workingCopy.hosts + [Self.proxyHost] {
        try lab.publishUpdate(on: host, "touch /run/reboot-required")
      }
      let boots = try workingCopy.hosts.map(lab.bootID)
      // Delete the package lists, as image builders do. The first run refreshes the lists, and the second run installs
      // the updates.
      _ = try workingCopy.runOnAllHosts("rm -rf /var/lib/apt/lists/*")
      try workingCopy.apply(playbook, expecting: 3)
      try workingCopy.apply(playbook)
      for (host, boot) in zip(workingCopy.hosts, boots) {
        #expect(try lab.updateVersion(on: host) == "2.0", "\(host)")
        #expect(try lab.bootID(host) != boot, "\(host)")
      }
      try workingCopy.expectAllNodesReady()
      let again = try workingCopy.helix("plan", "--detailed-exitcode", playbook)
      #expect(again.status == 0, "\(again.all)")
      try workingCopy.expectEmptyPlan()
    }

    private func resetCluster() throws {
      let reset = try workingCopy.helix("reset", "--auto-approve")
      #expect(reset.status == 0 && !reset.all.contains("cannot open"), "\(reset.all)")
      let remaining = try workingCopy.runOnAllHosts(
        "ls -d /usr/local/bin/k3s* /etc/rancher/k3s /var/lib/rancher/k3s /etc/systemd/system/k3s*")
      #expect(remaining.values.allSatisfy { $0.isEmpty }, "\(remaining)")
    }

    private func expectOnlyPackagesUsedTheProxy() throws {
      let log = "grep ': Request (' /var/log/tinyproxy/tinyproxy.log"
      let requests = try lab.shell(Self.proxyHost, log).output.split(separator: "\n")
      #expect(requests.contains { $0.contains("packages.test/./jq_") })
      #expect(requests.filter { !$0.contains("://packages.test/") } == [])
    }
  }
}

import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  /// Each test changes one property of a host, and uses only the command line.
  @Suite("hosts that differ from minimal Debian", .long)
  struct HostConditionsTests {
    private static let playbook = "playbooks/tasks.yaml"
    private static let osUpdatePlaybook = "playbooks/rollout-update.yaml"
    private static let k3sPlaybook = "playbooks/k3s.yaml"
    private static let copyTask = "{ copy: { dest: /etc/greeting, content: hello } }"
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab)
      try workingCopy.writeInventory(servers: 1, agents: 1)
    }

    // MARK: - Logins and sudo

    @Test(
      "passes commands unchanged through the fish and tcsh login shells",
      arguments: ["fish", "tcsh"])
    func loginShell(_ shell: String) throws {
      try installHosts()
      try lab.applyProfile(shell, to: "worker-1")
      let result = try workingCopy.helix(
        "exec", "--become", "worker-1", "--", #"id -un; printf '%s\n' 'a\\b'"#)
      #expect(result.output.contains("root\n") && result.output.contains(#"a\\b"#), "\(result.all)")
      try writeTasks(Self.copyTask)
      try workingCopy.apply(Self.playbook)
      #expect(try lab.shell("worker-1", "cat /etc/greeting").output == "hello")
    }

    @Test("a missing or wrong sudo password is diagnosed", arguments: ["sudo-rs", "german"])
    func sudoPassword(_ profile: String) throws {
      try installHosts()
      try lab.applyProfile(profile, to: "worker-1", password: "right")
      let missing = try workingCopy.helix("exec", "--become", "worker-1", "--", "true")
      #expect(missing.mentions("--ask-become-pass"), "\(missing.all)")
      try setPassword("wrong")
      let wrong = try workingCopy.helix("exec", "--become", "worker-1", "--", "true")
      #expect(wrong.mentions("sudo refused the password of ops"), "\(wrong.all)")
    }

    @Test("does not report a slow login as clock skew")
    func slowLogin() throws {
      try installHosts()
      try runSetupScript("worker-1", "sed -i '1i sleep 5' /home/ops/.bashrc")
      let status = try workingCopy.helix("status")
      #expect(status.all.contains(/worker-1 +agent .* %/), "\(status.all)")
      #expect(!status.mentions("the clock of"), "\(status.all)")
    }

    // MARK: - Packages and proxies

    @Test("a host without package lists is not reported as up to date")
    func missingPackageLists() throws {
      try installHosts()
      for host in workingCopy.hosts { try runSetupScript(host, "rm -rf /var/lib/apt/lists/*") }
      let planned = try workingCopy.helix("plan", "-v", Self.osUpdatePlaybook)
      #expect(planned.mentions("refresh the package lists on worker-1"), "\(planned.all)")
      #expect(!planned.mentions("os-update up to date"), "\(planned.all)")
    }

    @Test("an apt task waits while the package lists are locked")
    func lockedPackageLists() throws {
      try installHosts()
      try runSetupScript(
        "worker-1",
        """
        systemd-run --unit lock-holder --service-type notify -p NotifyAccess=all python3 -c '
        import fcntl, os, signal
        lock = open("/var/lib/apt/lists/lock", "w")
        fcntl.lockf(lock, fcntl.LOCK_EX)
        os.system("systemd-notify --ready")
        signal.pause()'
        """)
      try writeTasks("{ apt: { name: jq, update_cache: true } }")
      let applied = try workingCopy.apply(Self.playbook) { _, _ in
        try runSetupScript("worker-1", "systemd-run sh -c 'sleep 8; systemctl stop lock-holder'")
      }
      #expect(applied.status == 0, "\(applied.all)")
      #expect(try lab.shell("worker-1", "command -v jq").status == 0)
    }

    @Test("an OS update uses the proxy in /etc/environment")
    func proxyForPackages() throws {
      try installHosts()
      try lab.applyProfile("proxy-server", to: "master-1")
      try lab.applyProfile("behind-proxy", to: "worker-1", proxy: "http://10.77.0.11:8888")
      try runSetupScript("worker-1", "touch -d '2 days ago' /var/lib/apt/lists")
      let applied = try workingCopy.helix("apply", "--auto-approve", Self.osUpdatePlaybook)
      let lists = try lab.shell("worker-1", "ls /var/lib/apt/lists").output
      #expect(lists.contains("packages.test"), "\(applied.all)")
    }

    @Test(
      "plan detects changed k3s proxy settings, and status works while the host's proxy is down")
    func proxyOnRunningCluster() throws {
      // The profile removes curl, which the health check of a virtual IP needs.
      try workingCopy.setEndpoint(.loadBalancer)
      try workingCopy.reuseOrCreateCluster()
      lab.reusableCluster = ""
      try writeTasks(
        "{ copy: { dest: /etc/systemd/system/k3s-agent.service.env, content: NO_PROXY=a.test } }",
        before: "k3s.yaml")
      let planned = try workingCopy.helix("plan", Self.playbook)
      #expect(planned.mentions("~ k3s-service"), "\(planned.all)")

      // Configure a proxy that is not running, so that any proxied request fails.
      try lab.applyProfile("behind-proxy", to: "master-1", proxy: "http://10.77.0.11:8888")
      let status = try workingCopy.helix("status")
      #expect(status.status == 0, "\(status.all)")
    }

    // MARK: - Native tasks

    @Test("warns if the sysctl file is not read at boot")
    func unreadSysctlFile() throws {
      try installHosts()
      try writeTasks("{ ansible.posix.sysctl: { name: net.ipv4.tcp_fin_timeout, value: '33' } }")
      let planned = try workingCopy.helix("plan", Self.playbook)
      #expect(planned.mentions("/etc/sysctl.conf is not read at boot"), "\(planned.all)")
    }

    @Test("the plan is empty after a service restart on a host with uutils coreutils")
    func restartWithUutils() throws {
      try installHosts()
      try lab.applyProfile("sudo-rs", to: "worker-1", password: "right")
      try setPassword("right")
      try writeTasks("\(Self.copyTask), { service: { name: systemd-journald, state: restarted } }")
      try workingCopy.apply(Self.playbook)
      let planned = try workingCopy.helix("plan", "--detailed-exitcode", Self.playbook)
      #expect(planned.status == 0, "\(planned.all)")
    }

    // MARK: - Kernel, firewall and disks

    @Test("defers installing k3s on a node whose memory cgroup an earlier play has yet to enable")
    func memoryCgroup() throws {
      try installHosts()
      try runSetupScript(
        "worker-1",
        """
        for file in /proc/cgroups /sys/fs/cgroup/cgroup.controllers; do
          [ ! -e $file ] || mount --bind /dev/null $file
        done
        mkdir -p /boot/firmware
        echo rootwait >/boot/firmware/cmdline.txt
        """)
      // The example's playbook would enable the cgroup itself.
      try workingCopy.write(
        "- { hosts: k3s_cluster, become: true, gather_facts: false, roles: [helix.infra.k3s] }\n",
        to: Self.k3sPlaybook)
      try writeTasks(
        "{ copy: { dest: /boot/firmware/cmdline.txt, content: rootwait cgroup_enable=memory } }",
        before: "k3s.yaml")
      let planned = try workingCopy.helix("plan", Self.playbook)
      #expect(planned.mentions("worker-1 has no memory cgroup"), "\(planned.all)")
      #expect(planned.status == 0 && planned.mentions("deferred"), "\(planned.all)")
    }

    @Test("an installation on Raspberry Pis converges if apply is killed before and after a reboot")
    func interruptedRaspberryPi() throws {
      try installHosts()
      for host in workingCopy.hosts { try lab.applyProfile("raspberry-pi", to: host) }
      try workingCopy.write(
        "- { hosts: k3s_cluster, become: true, roles: [helix.infra.raspberry_pi, helix.infra.k3s] }",
        to: Self.playbook)
      let step = "master-1/memory-cgroup:cmdline.txt"
      try workingCopy.kill("apply", Self.playbook, at: "\(step)#write")
      let before = try lab.bootID("master-1")
      try workingCopy.apply(Self.playbook, killedAt: "\(step)#reboot") {
        (try? lab.bootID("master-1")).map { !$0.isEmpty && $0 != before } ?? false
      }
      for host in workingCopy.hosts {
        #expect(try pollBlocking { try lab.shell(host, "systemctl is-active ssh").status == 0 })
      }
      try workingCopy.apply(Self.playbook)
      try workingCopy.expectAllNodesRun(Lab.release)
      let line = try lab.shell("master-1", "head -n 1 /boot/firmware/cmdline.txt").output
      #expect(line.hasSuffix("rootwait cgroup_memory=1 cgroup_enable=memory\n"))
    }

    @Test("plan reports a firewall that blocks the API")
    func reportsBlockingFirewall() throws {
      try installHosts()
      // Disable the firewall afterwards. Its rules belong to the node's network namespace and survive a reinstallation.
      defer { _ = try? lab.shell("master-1", "ufw disable") }
      try runSetupScript(
        "master-1", "apt-get install --yes ufw; ufw allow 22/tcp; ufw --force enable")
      let planned = try workingCopy.helix("plan", Self.k3sPlaybook)
      #expect(planned.mentions("ufw on master-1 blocks 6443/tcp"), "\(planned.all)")
    }

    @Test("refuses a data directory mounted with noexec")
    func noexecDataDirectory() throws {
      try installHosts()
      try runSetupScript(
        "worker-1",
        "mkdir /var/lib/rancher; mount --bind -o noexec /var/lib/rancher /var/lib/rancher")
      let planned = try workingCopy.helix("plan", Self.k3sPlaybook)
      #expect(planned.status == 4 && planned.mentions("mounted noexec"), "\(planned.all)")
    }

    @Test("reports a full disk as the reason why the lock cannot be acquired")
    func fullDisk() throws {
      try installHosts()
      try runSetupScript(
        "master-1",
        """
        mkdir -p /var/lib/helix-infra
        mount -t tmpfs -o size=4k,mode=700 tmpfs /var/lib/helix-infra
        head -c "$(getconf PAGESIZE)" /dev/zero >/var/lib/helix-infra/filler
        """)
      try writeTasks(Self.copyTask)
      let applied = try workingCopy.apply(Self.playbook, expecting: 4)
      #expect(applied.mentions("a disk on master-1 is full"), "\(applied.all)")
    }

    // MARK: - Set-up

    private func installHosts() throws { try lab.install(workingCopy.hosts) }

    private func runSetupScript(_ host: String, _ script: String) throws {
      let result = try lab.shell(host, "set -e\n\(script)")
      try #require(result.status == 0, "\(result.all)")
    }

    private func setPassword(_ password: String) throws {
      try workingCopy.write(
        "ansible_become_password: \(password)\n", to: "inventory/group_vars/worker.yaml")
    }

    /// Writes a playbook that runs tasks on worker-1, and then optionally imports another playbook.
    private func writeTasks(_ tasks: String, before other: String? = nil) throws {
      let play = "- { hosts: worker-1, become: true, gather_facts: false, tasks: [\(tasks)] }\n"
      try workingCopy.write(
        play + (other.map { "- import_playbook: \($0)\n" } ?? ""), to: Self.playbook)
    }
  }
}

extension ProcessResult {
  /// Returns whether the output contains the words, regardless of line wrapping and column widths.
  fileprivate func mentions(_ words: String) -> Bool {
    all.split(whereSeparator: \.isWhitespace).joined(separator: " ").contains(words)
  }
}

import Foundation
import TestSupport
import Testing

let ansiblePlaybook = ProcessInfo.processInfo.environment["HELIX_ORACLES"]
  .map { "\($0)/bin/ansible-playbook" }

/// Playbooks of ordinary tasks, by Ansible on one machine and by helix-infra on its twin.
extension OnRealMachines {
  @Suite("twins", .long)
  struct TwinTests {
    private static let playbooks = repository.appending(path: "Tests/LabTests/Twins")
    /// The one that Ansible looks after, and the one that helix-infra does.
    static let (theirs, ours) = ("worker-1", "worker-2")

    let lab: Lab
    let folder: ScratchFolder

    init() throws {
      lab = try Lab.take()
      try lab.install([Self.theirs, Self.ours])
      for host in [Self.theirs, Self.ours] {
        // A host's network outlives its reinstallation, and with it what tests before have set there.
        _ = try lab.inside(host, "sysctl -qw net.ipv4.ip_forward=0")
      }
      folder = try ScratchFolder()
      try folder.write(
        """
        all:
          vars:
            ansible_ssh_common_args: -o UserKnownHostsFile=\(lab.folder.path)/known_hosts
            ansible_python_interpreter: /usr/bin/python3
          hosts:
            \(Self.theirs): { ansible_host: 10.77.0.21 }
            \(Self.ours): { ansible_host: 10.77.0.22 }

        """, to: "inventory/hosts.yaml")
      try folder.write(
        """
        [defaults]
        remote_user = ops
        private_key_file = \(lab.folder.path)/id_ed25519
        roles_path = \(Self.playbooks.path)/shared-roles
        [privilege_escalation]
        become = true
        [connection]
        pipelining = true

        """, to: "ansible.cfg")
    }

    @Test(
      "Ansible and helix-infra apply a playbook alike, and neither changes the other's result",
      .enabled(if: ansiblePlaybook != nil, "ansible is not in $HELIX_ORACLES/bin"),
      arguments: ["systemd", "files", "packages"])
    func twins(name: String) throws {
      let playbook = Self.playbooks.appending(path: "\(name).yaml").path
      let first = try ansible(playbook, on: Self.theirs)
      try #require(first.status == 0, "\(first.all)")
      let applied = try helix("apply", "--auto-approve", "--limit", Self.ours, playbook)
      try #require(applied.status == 0, "\(applied.all)")

      let (known, made) = (try state(of: Self.theirs), try state(of: Self.ours))
      #expect(known.subtracting(made).sorted() == [], "only Ansible made these")
      #expect(made.subtracting(known).sorted() == [], "only helix-infra made these")
      for host in [Self.ours, Self.theirs] {
        let again = try helix("plan", "--detailed-exitcode", "--limit", host, playbook)
        #expect(again.status == 0, "\(host): \(again.all)")
      }
      let crossed = try ansible(playbook, on: Self.ours)
      #expect(crossed.status == 0, "\(crossed.all)")
      // Ansible restarts a service and refreshes package lists in every run.
      let restless = try String(contentsOfFile: playbook, encoding: .utf8).split(separator: "\n")
        .count { $0.contains("state: restarted") || $0.contains("apt: { update_cache: true }") }
      #expect(crossed.output.contains("changed=\(restless) "), "\(crossed.all)")
    }

    @Test(
      "random tasks for files have the same result",
      .enabled(if: ansiblePlaybook != nil, "ansible is not in $HELIX_ORACLES/bin"),
      arguments: [1])
    func files(seed: UInt64) throws {
      let random = RandomFiles(seed: seed, count: 40, root: "/srv/random")
      try folder.write(random.playbook, to: "random.yaml")
      for (path, text) in RandomFiles.sources { try folder.write(text, to: path) }
      for host in [Self.theirs, Self.ours] {
        try #require(try lab.inside(host, random.setup).status == 0)
      }
      let first = try ansible("random.yaml", on: Self.theirs)
      try #require(first.status == 0, "\(first.all)")
      let applied = try helix("apply", "--auto-approve", "--limit", Self.ours, "random.yaml")
      try #require(applied.status == 0, "\(applied.all)")
      #expect(!applied.all.contains("ansible-playbook"), "\(applied.all)")

      let (known, made) = (try state(of: Self.theirs), try state(of: Self.ours))
      #expect(known.subtracting(made).sorted() == [], "only Ansible made these")
      #expect(made.subtracting(known).sorted() == [], "only helix-infra made these")
      for host in [Self.ours, Self.theirs] {
        let again = try helix("plan", "--detailed-exitcode", "--limit", host, "random.yaml")
        #expect(again.status == 0, "\(host): \(again.all)")
      }
    }

    @Test(
      "a play that is not native is run as Ansible runs it",
      .enabled(if: ansiblePlaybook != nil, "ansible is not in $HELIX_ORACLES/bin"))
    func delegated() throws {
      let playbook = Self.playbooks.appending(path: "ansible.yaml").path
      let first = try ansible(playbook, on: Self.theirs)
      try #require(first.status == 0, "\(first.all)")
      let planned = try helix("plan", "--limit", Self.ours, playbook)
      #expect(planned.status == 0, "\(planned.all)")
      #expect(planned.output.contains("10.0.0.1 registry"), "\(planned.all)")
      #expect(!planned.all.contains("hunter2"), "a secret is shown")
      #expect(try !lab.inside(Self.ours, "ls /srv").output.contains("line"))
      let applied = try helix("apply", "--auto-approve", "--limit", Self.ours, playbook)
      try #require(applied.status == 0, "\(applied.all)")
      #expect(!applied.all.contains("hunter2"), "a secret is shown")

      let (known, made) = (try state(of: Self.theirs), try state(of: Self.ours))
      #expect(known.subtracting(made).sorted() == [], "only Ansible made these")
      #expect(made.subtracting(known).sorted() == [], "only helix-infra made these")
      let again = try helix("apply", "--auto-approve", "--limit", Self.ours, playbook)
      #expect(again.status == 0, "\(again.all)")
      #expect(try state(of: Self.ours) == made)
    }

    func ansible(_ playbook: String, on host: String) throws -> ProcessResult {
      try reach(
        try #require(ansiblePlaybook),
        ["-i", "inventory/hosts.yaml", "--limit", host, playbook])
    }

    func helix(_ arguments: String...) throws -> ProcessResult {
      try reach(helixInfra, arguments)
    }

    private func reach(_ program: String, _ arguments: [String]) throws -> ProcessResult {
      var environment = ProcessInfo.processInfo.environment
      environment["ANSIBLE_NOCOLOR"] = "1"
      // Its connections are shared by address, and other labs have the same ones.
      environment["ANSIBLE_HOME"] = folder.path
      environment["ANSIBLE_SSH_CONTROL_PATH_DIR"] = folder.path
      environment["ANSIBLE_SSH_ARGS"] = "-o ControlMaster=auto -o ControlPersist=5s"
      environment["NO_COLOR"] = "1"
      environment["ANSIBLE_VAULT_PASSWORD_FILE"] = Self.playbooks.appending(path: "vault-key").path
      return try run(
        Lab.script, lab.reaching(program, arguments), in: URL(filePath: folder.path),
        environment: environment)
    }

    /// What a playbook can change, a line each.
    func state(of host: String) throws -> Set<String> {
      let answer = try lab.inside(
        host,
        """
        find /etc /srv /opt /usr/local -xdev -printf '%y %m %u:%g %p -> %l\\n'
        find /etc /srv /opt /usr/local -xdev -type f -exec sha256sum {} +
        dpkg-query -W -f '${db:Status-Status} ${Package} ${Version}\\n'
        apt-mark showmanual | sed 's/^/manual /'
        systemctl list-unit-files --no-legend | awk '{ print $1, $2 }'
        systemctl list-units --all --plain --no-legend -t service,socket,timer |
          awk '{ print $1, $2, $3, $4 }'
        systemctl show '*' -p Id -p NeedDaemonReload | grep -B 1 =yes
        systemctl show ssh tick -p Environment
        ps -C rpcbind -o args=
        sysctl -a 2>/dev/null | grep -E '^net.ipv4.(ip_forward|conf.all.forwarding|tcp_syn)'
        """)
      try #require(answer.status == 0, "\(answer.all)")
      // A machine's own, and what comes and goes. Ansible leaves the old zone in /etc/timezone.
      let own = [
        "/etc/hostname", "/etc/hosts", "/etc/machine-id", "/etc/ssh/ssh_host", "/etc/timezone",
        "systemd-timedated", "systemd-hostnamed", "apt-daily", "dpkg-db-backup", "user@",
        "user-runtime-dir@",
      ]
      return Set(
        answer.output.split(separator: "\n").map(String.init)
          .filter { line in !own.contains { line.contains($0) } })
    }
  }
}

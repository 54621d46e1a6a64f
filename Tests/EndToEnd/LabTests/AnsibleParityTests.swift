import Foundation
import TestSupport
import Testing

let ansiblePlaybook = ProcessInfo.processInfo.environment["HELIX_ORACLES"]
  .map { "\($0)/bin/ansible-playbook" }

/// Applies a playbook to two identical hosts, one with Ansible and one with helix-infra, and compares the results.
extension EndToEndTests {
  @Suite("parity with Ansible", .long)
  struct AnsibleParityTests {
    private static let playbooks = repository.appending(path: "Tests/EndToEnd/LabTests/Twins")
    static let (ansibleHost, helixHost) = ("worker-1", "worker-2")

    let lab: Lab
    let folder: ScratchFolder

    init() throws {
      lab = try Lab.acquire()
      try lab.install([Self.ansibleHost, Self.helixHost])
      for host in [Self.ansibleHost, Self.helixHost] {
        // Reset ip_forward, which earlier tests may have set. A host's network namespace survives reinstallation.
        _ = try lab.shell(host, "sysctl -qw net.ipv4.ip_forward=0")
      }
      folder = try ScratchFolder()
      try folder.write(
        """
        all:
          vars:
            ansible_ssh_common_args: -o UserKnownHostsFile=\(lab.folder.path)/known_hosts
            ansible_python_interpreter: /usr/bin/python3
          hosts:
            \(Self.ansibleHost): { ansible_host: 10.77.0.21 }
            \(Self.helixHost): { ansible_host: 10.77.0.22 }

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
      "Ansible and helix-infra converge to the same host state",
      .enabled(if: ansiblePlaybook != nil, "ansible is not in $HELIX_ORACLES/bin"),
      arguments: ["systemd", "files", "packages"])
    func matchesAnsible(name: String) throws {
      let playbook = Self.playbooks.appending(path: "\(name).yaml").path
      let first = try ansible(playbook, on: Self.ansibleHost)
      try #require(first.status == 0, "\(first.all)")
      let applied = try helix("apply", "--auto-approve", "--limit", Self.helixHost, playbook)
      try #require(applied.status == 0, "\(applied.all)")

      let (expected, actual) = (try state(of: Self.ansibleHost), try state(of: Self.helixHost))
      #expect(expected.subtracting(actual).sorted() == [], "present only on the Ansible host")
      #expect(actual.subtracting(expected).sorted() == [], "present only on the helix-infra host")
      for host in [Self.helixHost, Self.ansibleHost] {
        let again = try helix("plan", "--detailed-exitcode", "--limit", host, playbook)
        #expect(again.status == 0, "\(host): \(again.all)")
      }
      let crossCheck = try ansible(playbook, on: Self.helixHost)
      #expect(crossCheck.status == 0, "\(crossCheck.all)")
      // Count the tasks that Ansible always reports as changed: service restarts and package list refreshes.
      let alwaysChangedCount = try String(contentsOfFile: playbook, encoding: .utf8).split(
        separator: "\n"
      )
      .count { $0.contains("state: restarted") || $0.contains("apt: { update_cache: true }") }
      #expect(crossCheck.output.contains("changed=\(alwaysChangedCount) "), "\(crossCheck.all)")
    }

    @Test(
      "random file tasks produce the same state as Ansible",
      .enabled(if: ansiblePlaybook != nil, "ansible is not in $HELIX_ORACLES/bin"),
      arguments: [1])
    func randomFileTasksMatch(seed: UInt64) throws {
      let random = RandomFiles(seed: seed, count: 40, root: "/srv/random")
      try folder.write(random.playbook, to: "random.yaml")
      for (path, text) in RandomFiles.sources { try folder.write(text, to: path) }
      for host in [Self.ansibleHost, Self.helixHost] {
        try #require(try lab.shell(host, random.setup).status == 0)
      }
      let first = try ansible("random.yaml", on: Self.ansibleHost)
      try #require(first.status == 0, "\(first.all)")
      let applied = try helix("apply", "--auto-approve", "--limit", Self.helixHost, "random.yaml")
      try #require(applied.status == 0, "\(applied.all)")
      #expect(!applied.all.contains("ansible-playbook"), "\(applied.all)")

      let (expected, actual) = (try state(of: Self.ansibleHost), try state(of: Self.helixHost))
      #expect(expected.subtracting(actual).sorted() == [], "present only on the Ansible host")
      #expect(actual.subtracting(expected).sorted() == [], "present only on the helix-infra host")
      for host in [Self.helixHost, Self.ansibleHost] {
        let again = try helix("plan", "--detailed-exitcode", "--limit", host, "random.yaml")
        #expect(again.status == 0, "\(host): \(again.all)")
      }
    }

    @Test(
      "a play delegated to Ansible produces the same state as running Ansible directly",
      .enabled(if: ansiblePlaybook != nil, "ansible is not in $HELIX_ORACLES/bin"))
    func delegatedPlayMatches() throws {
      let playbook = Self.playbooks.appending(path: "ansible.yaml").path
      let first = try ansible(playbook, on: Self.ansibleHost)
      try #require(first.status == 0, "\(first.all)")
      let planned = try helix("plan", "--limit", Self.helixHost, playbook)
      #expect(planned.status == 0, "\(planned.all)")
      #expect(planned.output.contains("10.0.0.1 registry"), "\(planned.all)")
      #expect(!planned.all.contains("hunter2"), "a secret is shown")
      #expect(try !lab.shell(Self.helixHost, "ls /srv").output.contains("line"))
      let applied = try helix("apply", "--auto-approve", "--limit", Self.helixHost, playbook)
      try #require(applied.status == 0, "\(applied.all)")
      #expect(!applied.all.contains("hunter2"), "a secret is shown")

      let (expected, actual) = (try state(of: Self.ansibleHost), try state(of: Self.helixHost))
      #expect(expected.subtracting(actual).sorted() == [], "present only on the Ansible host")
      #expect(actual.subtracting(expected).sorted() == [], "present only on the helix-infra host")
      let again = try helix("apply", "--auto-approve", "--limit", Self.helixHost, playbook)
      #expect(again.status == 0, "\(again.all)")
      #expect(try state(of: Self.helixHost) == actual)
    }

    func ansible(_ playbook: String, on host: String) throws -> ProcessResult {
      let arguments = ["-i", "inventory/hosts.yaml", "--limit", host, playbook]
      return try run(
        Lab.script, lab.runArguments(try #require(ansiblePlaybook), arguments),
        in: URL(filePath: folder.path), environment: environment)
    }

    var helix: HelixCommand {
      HelixCommand(
        [Lab.script] + lab.runArguments(helixInfra, []), in: URL(filePath: folder.path),
        environment: environment)
    }

    private var environment: [String: String] {
      var environment = ProcessInfo.processInfo.environment
      environment["ANSIBLE_NOCOLOR"] = "1"
      // Use a separate SSH control directory. Ansible reuses connections by address, and all labs have the same
      // addresses.
      environment["ANSIBLE_HOME"] = folder.path
      environment["ANSIBLE_SSH_CONTROL_PATH_DIR"] = folder.path
      environment["ANSIBLE_SSH_ARGS"] = "-o ControlMaster=auto -o ControlPersist=5s"
      environment["NO_COLOR"] = "1"
      environment["ANSIBLE_VAULT_PASSWORD_FILE"] = Self.playbooks.appending(path: "vault-key").path
      return environment
    }

    /// Returns the host state that a playbook can change, with one line per item.
    func state(of host: String) throws -> Set<String> {
      let result = try lab.shell(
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
      try #require(result.status == 0, "\(result.all)")
      // Ignore host-specific files and transient units. Ansible leaves the old zone in /etc/timezone.
      let ignored = [
        "/etc/hostname", "/etc/hosts", "/etc/machine-id", "/etc/ssh/ssh_host", "/etc/timezone",
        "systemd-timedated", "systemd-hostnamed", "apt-daily", "dpkg-db-backup", "user@",
        "user-runtime-dir@",
      ]
      return Set(
        result.output.split(separator: "\n").map(String.init)
          .filter { line in !ignored.contains { line.contains($0) } })
    }
  }
}

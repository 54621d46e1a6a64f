import HelixModel
import HelixPlan

/// Lockout protection: automatically rolls back a change if it blocks SSH access to the host.
///
/// A timer on the host runs the rollback unless a new connection succeeds. The connection must be new, because
/// existing connections often survive a bad firewall or sshd change. The timer survives a reboot, and does nothing
/// once a newer run has logged in.
enum ConnectionGuard {
  /// The timer that guards changes to services and kernel parameters.
  private static let timer = RollbackTimer()

  /// Prefixes of the files that control access to the host.
  private static let protectedPathPrefixes = [
    "/etc/dhcpcd.conf", "/etc/firewalld/", "/etc/hosts.allow", "/etc/hosts.deny", "/etc/iptables/",
    "/etc/netplan/", "/etc/network/", "/etc/NetworkManager/", "/etc/nftables",
    "/etc/ssh/sshd_config", "/etc/sysctl", "/etc/systemd/network/", "/etc/ufw/", "/etc/wireguard/",
  ]
  private static let protectedServices = [
    "NetworkManager", "dhcpcd", "firewalld", "iptables", "netfilter-persistent", "networking",
    "nftables", "ssh", "sshd", "systemd-networkd", "ufw", "wg-quick@",
  ]

  static func covers(file path: String) -> Bool {
    protectedPathPrefixes.contains { path.hasPrefix($0) }
  }

  static func covers(unit: String) -> Bool {
    protectedServices.contains { name in
      unit == "\(name).service" || unit == "\(name).socket"
        || name.hasSuffix("@") && unit.hasPrefix(name)
    }
  }

  private static func backup(of path: String) -> RollbackTimer.Backup {
    RollbackTimer.Backup(path: path, directory: "\(timer.directory)/files/\(shortDigest(path))")
  }

  /// Returns the instructions that back up a file if it controls access to the host.
  ///
  /// The backup is kept until a later task has loaded the new content and a new SSH connection has succeeded.
  static func backupInstructions(_ path: String) -> [Instruction] {
    guard covers(file: path) else { return [] }
    let copy = backup(of: path).directory
    return [
      .run(
        script: """
          # back up \(path) for lockout protection
          umask 077
          if [ ! -d \(copy) ]; then
            mkdir -p \(copy).new
            [ ! -e \(shellQuoted(path)) ] || cp -a -- \(shellQuoted(path)) \(copy).new/content
            sync \(copy).new/content \(copy).new 2>/dev/null || :
            mv \(copy).new \(copy)
          fi
          """)
    ]
  }

  /// Moves file resources next to the service that loads them, so that both are applied to the canary first.
  static func groupingFilesWithServices(_ stages: [Stage]) -> [Stage] {
    stages.map { stage in
      var stage = stage
      for index in stage.items.indices {
        let files = Set(
          stage.items[index].resources.flatMap {
            ($0 as? ServiceResource)?.dependencies.targets(.succeeded) ?? []
          })
        guard !files.isEmpty else { continue }
        var moved: [any Resource] = []
        for earlier in stage.items.indices[..<index] {
          moved += stage.items[earlier].resources.filter { files.contains($0.address) }
          stage.items[earlier].resources.removeAll { files.contains($0.address) }
        }
        stage.items[index].resources.insert(contentsOf: moved, at: 0)
      }
      return stage
    }
  }

  /// The rollout for changes with lockout protection.
  ///
  /// The rollout starts with a canary, so that a bad change cannot lock users out of all hosts.
  static let rollout = RolloutPosition(
    group: "connections", index: 0, concurrency: 10, isHealthy: true)

  /// Adds lockout protection and a canary rollout to a file change if the file controls access to the host.
  static func change(of path: String, _ change: ResourceChange) -> ComparisonOutcome {
    guard covers(file: path) else { return .change(change) }
    var change = change
    change.rollout = rollout
    if !change.steps.isEmpty {
      if takesEffectImmediately(path) { change.steps[0] = guarding(change.steps[0], writing: path) }
      change.steps[0].instructions.insert(contentsOf: backupInstructions(path), at: 0)
    }
    return .change(change)
  }

  /// Whether a change to the file takes effect without a service restart.
  ///
  /// TCP wrappers (hosts_access(5)) and a socket-activated sshd read their configuration for each connection.
  private static func takesEffectImmediately(_ path: String) -> Bool {
    ["/etc/hosts.allow", "/etc/hosts.deny", "/etc/ssh/sshd_config"].contains(path)
      || path.hasPrefix("/etc/ssh/sshd_config.d/") && path.hasSuffix(".conf")
  }

  /// Protects a step that writes a file by adding a rollback timer.
  ///
  /// Each file has its own timer and backup, because files may be written concurrently. The backups made by
  /// `backupInstructions` are kept separately, because a later service restart needs them for its rollback.
  private static func guarding(_ step: Step, writing path: String) -> Step {
    guard let host = step.host else { return step }
    let timer = RollbackTimer(suffix: "-\(shortDigest(path))")
    let start = Instruction.run(
      titled: "start the rollback timer for \(path)", timer.startScript(toRestore: path))
    return Step(
      step.id, title: "\(step.title) and verify SSH access", on: host, after: step.after,
      [start] + step.instructions + timer.confirmationInstructions(on: host, isOptional: true),
      timeout: step.timeout)
  }

  /// Runs a script under the rollback timer, in case the script blocks SSH access.
  ///
  /// The rollback restores the backups of `files` first.
  static func guarding(
    _ script: String, on host: HostName, title: String, files: [String],
    rollback: RollbackTimer.Rollback
  ) -> [Instruction] {
    let backups = files.filter { covers(file: $0) }.map(backup)
    return [
      .launch(
        BackgroundScript(
          title, script: timer.startScript(before: script, backups, rollback), timeout: 300,
          failures: [
            BackgroundScript.rolledBackStatus: Diagnostic(
              "failed to \(title) on \(host); the change was rolled back",
              remedy: "resolve the reported error, then run \(.resume)")
          ]))
    ] + timer.confirmationInstructions(on: host)
  }
}

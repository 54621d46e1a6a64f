import HelixModel
import HelixPlan

/// Lets a host take a change back by itself that has cut it off: a timer there does so unless somebody logs in
/// over a new connection, since one that is open often outlives a firewall or an sshd that lets nobody else in.
///
/// The timer survives a reboot. It yields to a newer run, which has logged in.
enum ConnectionGuard {
  /// The timer around the restart of a service, or a change of sysctl.
  private static let timer = RollbackTimer()
  private static let folder = timer.folder

  /// Files that decide on who can log in.
  private static let places = [
    "/etc/dhcpcd.conf", "/etc/firewalld/", "/etc/hosts.allow", "/etc/hosts.deny", "/etc/iptables/",
    "/etc/netplan/", "/etc/network/", "/etc/NetworkManager/", "/etc/nftables",
    "/etc/ssh/sshd_config", "/etc/sysctl", "/etc/systemd/network/", "/etc/ufw/", "/etc/wireguard/",
  ]
  private static let services = [
    "NetworkManager", "dhcpcd", "firewalld", "iptables", "netfilter-persistent", "networking",
    "nftables", "ssh", "sshd", "systemd-networkd", "ufw", "wg-quick@",
  ]

  static func covers(file path: String) -> Bool { places.contains { path.hasPrefix($0) } }

  static func covers(unit: String) -> Bool {
    services.contains { name in
      unit == "\(name).service" || unit == "\(name).socket"
        || name.hasSuffix("@") && unit.hasPrefix(name)
    }
  }

  /// Keeps what stands at a path, until a later task has taken up what is written there now and somebody has
  /// logged in.
  static func keeping(_ path: String) -> [Instruction] {
    guard covers(file: path) else { return [] }
    let copy = "\(folder)/files/\(shortDigest(path))"
    return [
      .run(
        script: """
          # keep \(path), in case the host is cut off
          umask 077
          if [ ! -d \(copy) ]; then
            mkdir -p \(copy).new
            [ ! -e \(shellQuoted(path)) ] || cp -a -- \(shellQuoted(path)) \(copy).new/content
            mv \(copy).new \(copy)
          fi
          """)
    ]
  }

  /// Puts files beside the service that takes them up, so that one host has both before others get either.
  static func gathering(_ stages: [Stage]) -> [Stage] {
    stages.map { stage in
      var stage = stage
      for place in stage.items.indices {
        let files = Set(
          stage.items[place].resources.flatMap {
            ($0 as? ServiceResource)?.dependencies.targets(.succeeded) ?? []
          })
        guard !files.isEmpty else { continue }
        var moved: [any Resource] = []
        for earlier in stage.items.indices[..<place] {
          moved += stage.items[earlier].resources.filter { files.contains($0.address) }
          stage.items[earlier].resources.removeAll { files.contains($0.address) }
        }
        stage.items[place].resources.insert(contentsOf: moved, at: 0)
      }
      return stage
    }
  }

  /// One host at a time first, since the others would be cut off by the same change.
  static let rollout = RolloutPosition(
    group: "connections", index: 0, concurrency: 10, isHealthy: true)

  /// The change of a file, in turn where it decides on who can log in.
  static func change(of path: String, _ change: ResourceChange) -> ComparisonOutcome {
    guard covers(file: path) else { return .change(change) }
    var change = change
    change.rollout = rollout
    if !change.steps.isEmpty {
      if takesEffectAtOnce(path) { change.steps[0] = guarding(change.steps[0], writing: path) }
      change.steps[0].instructions.insert(contentsOf: keeping(path), at: 0)
    }
    return .change(change)
  }

  /// Whether a file is read for each connection: by TCP wrappers (hosts_access(5)), or by an sshd that a
  /// socket unit starts.
  private static func takesEffectAtOnce(_ path: String) -> Bool {
    ["/etc/hosts.allow", "/etc/hosts.deny", "/etc/ssh/sshd_config"].contains(path)
      || path.hasPrefix("/etc/ssh/sshd_config.d/") && path.hasSuffix(".conf")
  }

  /// Puts the rollback timer around a step that changes a file.
  ///
  /// Each file has its own timer and copy: a host's files may be written concurrently, and a later restart
  /// of a service rolls back to the copies of `keeping`.
  private static func guarding(_ step: Step, writing path: String) -> Step {
    guard let host = step.host else { return step }
    let timer = RollbackTimer(suffix: "-\(shortDigest(path))")
    let copy = "\(timer.folder)/written"
    let needsSystemd = "[ -d /run/systemd/system ] || exit 0\n"
    let start = """
      # start the rollback timer for \(path)
      \(needsSystemd)umask 077
      rm -rf \(copy)
      mkdir -p \(copy)
      [ ! -e \(shellQuoted(path)) ] || cp -a -- \(shellQuoted(path)) \(copy)/content
      \(timer.starting(rollback: [restoring(path, from: copy)]))
      """
    let confirmation = timer.confirming(on: host, first: needsSystemd)
    return Step(
      step.id, title: "\(step.title), and log in again", on: host, after: step.after,
      [.run(script: start)] + step.instructions + confirmation, timeout: step.timeout)
  }

  /// A script that can cut the host off, with what takes it back: files from before, and commands after them.
  static func guarding(
    _ script: String, on host: HostName, title: String, files: [String], wayBack: String
  ) -> [Instruction] {
    let restoring = files.filter { covers(file: $0) }.map { path in
      Self.restoring(path, from: "\(folder)/files/\(shortDigest(path))")
    }
    return [
      .launch(
        BackgroundScript(
          title,
          script: """
            umask 077
            mkdir -p \(folder)
            \(timer.starting(rollback: restoring + [wayBack]))
            printf '%s\\n' 'umask 022' \(shellQuoted(script)) >\(folder)/change
            if ! sh -eu \(folder)/change; then
              sh \(folder)/script
              rm -rf \(folder)
              exit \(BackgroundScript.takenBack)
            fi
            """, timeout: 300,
          failures: [
            BackgroundScript.takenBack: Diagnostic(
              "could not \(title) on \(host), which took the change back",
              remedy: "resolve the reported error, then run apply again")
          ]))
    ] + timer.confirming(on: host)
  }

  private static func restoring(_ path: String, from copy: String) -> String {
    """
    if [ -d \(copy) ]; then
      rm -f \(shellQuoted(path))
      [ ! -e \(copy)/content ] ||
        cp -a \(copy)/content \(shellQuoted(path))
    fi
    """
  }
}

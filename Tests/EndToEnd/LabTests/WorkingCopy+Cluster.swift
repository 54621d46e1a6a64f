import Foundation
import TestSupport
import Testing

extension WorkingCopy {
  private var clusterFile: URL { folder.appendingPathComponent(clusterPath) }

  /// Edits the text of cluster.yaml.
  func editClusterFile(_ change: (inout String) -> Void) throws {
    var text = try String(contentsOf: clusterFile, encoding: .utf8)
    change(&text)
    try Data(text.utf8).write(to: clusterFile)
  }

  func clusterText() throws -> String { try String(contentsOf: clusterFile, encoding: .utf8) }

  /// Writes `text` to cluster.yaml with an additional k3s setting for a role (`server` or `agent`).
  func set(_ setting: String, of role: String, in text: String) throws {
    try editClusterFile { file in
      file = text.replacingOccurrences(
        of: "  \(role)-config:\n", with: "  \(role)-config:\n    \(setting)\n")
      if file == text {
        file = text.replacingOccurrences(
          of: "\nk3s:\n", with: "\nk3s:\n  \(role)-config: { \(setting) }\n")
      }
    }
  }

  /// Configures k3s to upload its snapshots to `s3://backups/home` in moto.
  func copySnapshotsToS3() throws {
    try writeSecret("s3-key", "not-looked-at")
    try editClusterFile { text in
      text = text.replacingOccurrences(
        of: "  server-config:\n",
        with: """
            server-config:
              etcd-s3: true
              etcd-s3-endpoint: 10.77.0.1:5000
              etcd-s3-insecure: true
              etcd-s3-bucket: backups
              etcd-s3-folder: home
              etcd-s3-access-key: { secret: s3-key }
              etcd-s3-secret-key: { secret: s3-key }

          """)
    }
  }

  /// Sets the k3s version in cluster.yaml, and adds that version to the lab's mirror.
  func setRelease(_ release: String) throws {
    try lab.addToMirror(release)
    try editClusterFile { text in
      let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
        line.hasPrefix("  version:") ? "  version: \(release)" : String(line)
      }
      text = lines.joined(separator: "\n")
    }
  }

  /// Creates a release channel for `release` in the lab's mirror, and returns the channel's URL.
  func channel(to release: String) throws -> String {
    try FileManager.default.createDirectory(
      at: lab.folder.appendingPathComponent("mirror/channel/\(release)"),
      withIntermediateDirectories: true)
    return "http://10.77.0.1:8000/channel/\(release)/"
  }

  /// Replaces the `upgrade:` section of cluster.yaml.
  func setUpgradeSection(_ section: String) throws {
    try editClusterFile { text in
      let kept = text.components(separatedBy: "\nupgrade:").first ?? text
      text = "\(kept)\nupgrade:\n\(section)\n"
    }
  }

  /// Returns the kubelet version of each node, followed by `cordoned` if the node is unschedulable.
  func releases(from server: String? = nil) throws -> [String: String] {
    let path =
      #"{range .items[*]}{.metadata.name} {.status.nodeInfo.kubeletVersion} {.spec.unschedulable}{"\n"}{end}"#
    let result = try lab.shell(server ?? queryServer, "k3s kubectl get nodes -o jsonpath='\(path)'")
    let lines = result.output.split(separator: "\n").map {
      $0.split(separator: " ").map(String.init)
    }
    return Dictionary(
      lines.filter { $0.count >= 2 }.map { cells in
        (cells[0], cells[1] + (cells.last == "true" ? " cordoned" : ""))
      }, uniquingKeysWith: { first, _ in first })
  }

  /// Expects every node to run the given version and to be schedulable.
  func expectAllNodesRun(_ release: String) throws {
    let releases = try releases()
    #expect(releases.count == size.servers + size.agents, "\(releases)")
    #expect(releases.values.allSatisfy { $0 == release }, "\(releases)")
  }

  /// Powers off a server, and waits until the other servers have elected an etcd leader and run k3s.
  func powerOff(_ server: String) throws {
    try lab.control("kill", server)
    let others = hosts.filter { $0.hasPrefix("master") && $0 != server }
    let isHealthy = try pollBlocking {
      try others.allSatisfy { try lab.shell($0, "curl -fsS 127.0.0.1:2381/health").status == 0 }
    }
    #expect(isHealthy, "etcd has no leader without \(server)")
    // An etcd election can cost a controller its lease. k3s then exits within 12 seconds, which is the retry period
    // plus the renew deadline of kube-controller-manager.
    Thread.sleep(forTimeInterval: 12)
    try waitForActiveServers(except: server)
  }

  /// Powers on a server, and waits until every node is Ready.
  func powerOn(_ server: String) throws {
    try lab.control("start", server)
    let areAllReady = try pollBlocking {
      // Wait until the unit is active. The API responds earlier, but a plan saved at that point would become stale.
      guard try lab.shell(server, "systemctl is-active k3s").status == 0 else { return false }
      let nodes = try nodes(from: server)
      return !nodes.isEmpty && nodes.allSatisfy { $0.contains(" Ready=True") }
    }
    #expect(areAllReady, "\(server) did not become ready")
  }

  /// Applies a playbook, and requires the given exit status.
  @discardableResult
  func apply(_ playbook: String, expecting status: Int32 = 0) throws -> ProcessResult {
    let applied = try helix("apply", "--auto-approve", playbook)
    try #require(applied.status == status, "\(applied.all)")
    return applied
  }
}

extension WorkingCopy {
  /// Writes an inventory with the given numbers of servers and agents.
  ///
  /// The inventory installs no additional packages: they would add ten seconds per cluster, and cluster operations
  /// do not need them.
  func writeInventory(servers: Int, agents: Int) throws {
    func hosts(_ name: String, _ count: Int, from first: Int) -> String {
      (0...count).dropFirst().map {
        "            \(name)-\($0): { ansible_host: 10.77.0.\(first + $0) }\n"
      }
      .joined()
    }
    let text = """
      all:
        children:
          server: { children: { master: {} } }
          agent: { children: { worker: {} } }
          k3s_cluster:
            vars: { packages: [sudo] }
            children:
              master:
                hosts:
      \(hosts("master", servers, from: 10))        worker:
                hosts:
      \(hosts("worker", agents, from: 20))
      """
    try Data(text.utf8).write(to: folder.appendingPathComponent("inventory/hosts.yaml"))
    size = (servers, agents)
  }

  private var runLogFolder: URL { folder.appendingPathComponent(".helix-infra/runs") }

  private var latestRunLog: String? {
    (try? FileManager.default.contentsOfDirectory(atPath: runLogFolder.path))?.max()
  }

  /// Returns the started steps from the latest run log, reading from byte `offset` and advancing it.
  ///
  /// The result is empty while `earlier` is still the latest run log.
  private func startedSteps(after earlier: String?, offset: inout Int) -> [(
    step: String, host: String
  )] {
    struct Line: Decodable {
      let event: String
      let step: String?
      let host: String?
    }
    guard let latest = latestRunLog, latest != earlier,
      let unread = FileManager.default.contents(atPath: runLogFolder.appending(path: latest).path)?
        .dropFirst(offset),
      let end = unread.lastIndex(of: UInt8(ascii: "\n"))
    else { return [] }
    offset = end + 1
    return unread[..<end].split(separator: UInt8(ascii: "\n")).compactMap { line in
      guard let line = try? JSONDecoder().decode(Line.self, from: line),
        line.event == "step-started", let step = line.step, let host = line.host
      else { return nil }
      return (step, host)
    }
  }

  /// Runs apply, and calls `onStep` whenever a step starts on a host.
  ///
  /// The process is suspended while `onStep` runs.
  func apply(
    _ playbook: String? = nil, onStep: (_ step: String, _ host: String) throws -> Void
  ) throws -> ProcessResult {
    try runObservingSteps(applyArguments(playbook)) { step, host, running in
      running.signal(SIGSTOP)
      defer { running.signal(SIGCONT) }
      try onStep(step, host)
    }
  }

  /// Runs apply, and kills the process with SIGKILL during `step`.
  ///
  /// Once the step has started, this polls `isInProgress` until it returns true, and sends the signal shortly after.
  @discardableResult
  func apply(
    _ playbook: String? = nil, killedAt step: String,
    once isInProgress: () throws -> Bool = { true }
  ) throws -> ProcessResult {
    var isKilled = false
    let result = try runObservingSteps(applyArguments(playbook)) { started, _, running in
      guard started == step else { return }
      isKilled = true
      let isObserved = try pollBlocking(until: isInProgress)
      #expect(isObserved, "\(step) started, but had no observable effect")
      Thread.sleep(forTimeInterval: 0.3)
      running.signal(SIGKILL)
    }
    try #require(isKilled, "\(step) never started: \(result.all)")
    return result
  }

  /// Runs a command with `--auto-approve`, and kills it with SIGKILL as soon as `step` starts.
  func kill(_ command: String..., at step: String) throws {
    var isKilled = false
    let result = try runObservingSteps(command) { started, _, running in
      guard started == step else { return }
      isKilled = true
      running.signal(SIGKILL)
    }
    try #require(isKilled, "\(step) never started: \(result.all)")
  }

  /// Runs a command with `--auto-approve`, and presses Ctrl-C once as soon as `step` starts.
  func interrupt(_ command: String..., at step: String) throws -> ProcessResult {
    try runObservingSteps(command) { started, _, running in
      if started == step { running.signal(SIGINT) }
    }
  }

  /// Runs the command in the last line of a run's output that has `marker`, with further arguments.
  func follow(
    adviceOf result: ProcessResult, in marker: String = "helix-infra ",
    adding arguments: String = ""
  ) throws -> ProcessResult {
    let line = try #require(
      result.all.split(separator: "\n").last { $0.contains(marker) }, "\(result.all)")
    let command = line[try #require(line.firstRange(of: "helix-infra ")).lowerBound...]
    return try runInLab(
      "bash", ["-c", "helix-infra() { \(binary) \"$@\"; }; \(command) \(arguments)"])
  }

  /// Runs a script that calls Git in the project's directory.
  func git(_ script: String) throws {
    let identity = "git() { command git -c user.name=a -c user.email=a@example.org \"$@\"; }"
    let result = try TestSupport.run("/bin/sh", ["-ec", "\(identity); \(script)"], in: folder)
    try #require(result.status == 0, "\(result.all)")
  }

  private func applyArguments(_ playbook: String?) -> [String] {
    ["apply", playbook].compactMap(\.self)
  }

  private func runObservingSteps(
    _ command: [String],
    onStep: (_ step: String, _ host: String, RunningProcess) throws -> Void
  ) throws -> ProcessResult {
    let earlier = latestRunLog
    let running = try helix.start(command + ["--auto-approve"])
    var offset = 0
    while running.isRunning {
      for (step, host) in startedSteps(after: earlier, offset: &offset) {
        try onStep(step, host, running)
      }
      Thread.sleep(forTimeInterval: 0.02)
    }
    return running.finish()
  }
}

import Foundation
import TestSupport
import Testing

extension WorkingCopy {
  private var clusterFile: URL { folder.appendingPathComponent(clusterPath) }

  /// Changes cluster.yaml's text.
  func editClusterFile(_ change: (inout String) -> Void) throws {
    var text = try String(contentsOf: clusterFile, encoding: .utf8)
    change(&text)
    try Data(text.utf8).write(to: clusterFile)
  }

  func clusterText() throws -> String { try String(contentsOf: clusterFile, encoding: .utf8) }

  /// Gives servers or agents a setting of k3s, beside those of an earlier cluster.yaml.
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

  /// Lets k3s copy its snapshots to the folder `home` of the bucket `backups`, in an S3 of moto.
  func copySnapshotsToS3() throws {
    try writeSecret("s3-key", "not-looked-at")
    // With the example's targets, every plan would read the cluster record from that bucket.
    try FileManager.default.removeItem(at: folder.appending(path: "inventory/aws.yaml"))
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

  /// Wants another release, which the lab's mirror then has.
  func setRelease(_ release: String) throws {
    try lab.offer(release)
    try editClusterFile { text in
      let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
        line.hasPrefix("  version:") ? "  version: \(release)" : String(line)
      }
      text = lines.joined(separator: "\n")
    }
  }

  /// The address of a channel that leads to a release, which the lab's mirror has.
  func channel(to release: String) throws -> String {
    try FileManager.default.createDirectory(
      at: lab.folder.appendingPathComponent("mirror/channel/\(release)"),
      withIntermediateDirectories: true)
    return "http://10.77.0.1:8000/channel/\(release)/"
  }

  /// Puts another `upgrade:` part in the place of the one that is there.
  func upgrade(_ part: String) throws {
    try editClusterFile { text in
      let kept = text.components(separatedBy: "\nupgrade:").first ?? text
      text = "\(kept)\nupgrade:\n\(part)\n"
    }
  }

  /// Which release each node's kubelet reports, `cordoned` after it where it takes no pods.
  func releases(from server: String? = nil) throws -> [String: String] {
    let path =
      #"{range .items[*]}{.metadata.name} {.status.nodeInfo.kubeletVersion} {.spec.unschedulable}{"\n"}{end}"#
    let ran = try lab.inside(server ?? witness, "k3s kubectl get nodes -o jsonpath='\(path)'")
    let lines = ran.output.split(separator: "\n").map { $0.split(separator: " ").map(String.init) }
    return Dictionary(
      lines.filter { $0.count >= 2 }.map { cells in
        (cells[0], cells[1] + (cells.last == "true" ? " cordoned" : ""))
      }, uniquingKeysWith: { first, _ in first })
  }

  /// Requires that every node runs a release and takes pods.
  func expectEverywhere(_ release: String) throws {
    let releases = try releases()
    #expect(releases.count == size.servers + size.agents, "\(releases)")
    #expect(releases.values.allSatisfy { $0 == release }, "\(releases)")
  }

  /// Cuts a server's power, and waits until the other servers have elected an etcd leader.
  func powerOff(_ server: String) throws {
    try lab.lab("kill", server)
    let others = hosts.filter { $0.hasPrefix("master") && $0 != server }
    let isHealthy = try waited {
      try others.allSatisfy { try lab.inside($0, "curl -fsS 127.0.0.1:2381/health").status == 0 }
    }
    #expect(isHealthy, "etcd has no leader without \(server)")
  }

  /// Gives a server its power back, and waits until every node is Ready.
  func powerOn(_ server: String) throws {
    try lab.lab("start", server)
    let isWhole = try waited {
      // The API responds before the unit is active, and a plan that is saved in between becomes stale.
      guard try lab.inside(server, "systemctl is-active k3s").status == 0 else { return false }
      let nodes = try nodes(from: server)
      return !nodes.isEmpty && nodes.allSatisfy { $0.contains(" Ready=True") }
    }
    #expect(isWhole, "\(server) did not come back")
  }

  /// Applies a playbook, and requires a status.
  @discardableResult
  func apply(_ playbook: String, expecting status: Int32 = 0) throws -> ProcessResult {
    let applied = try helix("apply", "--auto-approve", playbook)
    try #require(applied.status == status, "\(applied.all)")
    return applied
  }
}

extension WorkingCopy {
  /// Writes an inventory of so many servers and agents.
  ///
  /// No packages are to be installed there: that would cost each new cluster ten seconds, and what
  /// is done to clusters needs none.
  func inventory(servers: Int, agents: Int) throws {
    func hosts(_ name: String, _ count: Int, from first: Int) -> String {
      (0...count).dropFirst().map {
        "            \(name)-\($0): { ansible_host: 10.77.0.\(first + $0) }\n"
      }
      .joined()
    }
    let text = """
      all:
        children:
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

  private var runs: URL { folder.appendingPathComponent(".helix-infra/runs") }

  private var latestRecord: String? {
    (try? FileManager.default.contentsOfDirectory(atPath: runs.path))?.max()
  }

  /// The steps that the run after another one has begun, each with its host, behind the bytes of its record that
  /// were read.
  private func stepsBegun(after earlier: String?, read: inout Int) -> [(step: String, host: String)]
  {
    struct Line: Decodable {
      let event: String
      let step: String?
      let host: String?
    }
    guard let latest = latestRecord, latest != earlier,
      let news = FileManager.default.contents(atPath: runs.appending(path: latest).path)?
        .dropFirst(read),
      let end = news.lastIndex(of: UInt8(ascii: "\n"))
    else { return [] }
    read = end + 1
    return news[..<end].split(separator: UInt8(ascii: "\n")).compactMap { line in
      guard let line = try? JSONDecoder().decode(Line.self, from: line),
        line.event == "step-started", let step = line.step, let host = line.host
      else { return nil }
      return (step, host)
    }
  }

  /// Applies, and tells of every step that begins on a host; the run stands still meanwhile.
  func apply(
    _ playbook: String? = nil, telling begun: (_ step: String, _ host: String) throws -> Void
  ) throws -> ProcessResult {
    try follow(applying(playbook)) { step, host, running in
      running.signal(SIGSTOP)
      defer { running.signal(SIGCONT) }
      try begun(step, host)
    }
  }

  /// Applies, and ends the run without a word when a step has begun and is seen at work.
  ///
  /// It is asked until it is at work, and then left a moment.
  @discardableResult
  func apply(
    _ playbook: String? = nil, killedAt step: String, once isAtWork: () throws -> Bool = { true }
  ) throws -> ProcessResult {
    var isKilled = false
    let ran = try follow(applying(playbook)) { begun, _, running in
      guard begun == step else { return }
      isKilled = true
      let isSeen = try waited(until: isAtWork)
      #expect(isSeen, "\(step) began, and nothing was seen of it")
      Thread.sleep(forTimeInterval: 0.3)
      running.signal(SIGKILL)
    }
    try #require(isKilled, "\(step) never began: \(ran.all)")
    return ran
  }

  /// Runs a command that applies, and ends it without a word as soon as a step has begun.
  func kill(_ command: String..., at step: String) throws {
    var isKilled = false
    let ran = try follow(command) { begun, _, running in
      guard begun == step else { return }
      isKilled = true
      running.signal(SIGKILL)
    }
    try #require(isKilled, "\(step) never began: \(ran.all)")
  }

  private func applying(_ playbook: String?) -> [String] { ["apply", playbook].compactMap(\.self) }

  private func follow(
    _ command: [String],
    telling begun: (_ step: String, _ host: String, RunningProcess) throws -> Void
  ) throws -> ProcessResult {
    let earlier = latestRecord
    let running = try begin(command + ["--auto-approve"])
    var read = 0
    while running.isRunning {
      for (step, host) in stepsBegun(after: earlier, read: &read) { try begun(step, host, running) }
      Thread.sleep(forTimeInterval: 0.02)
    }
    return running.finish()
  }
}

import Foundation
import TestSupport
import Testing

/// What is written through the API while somebody works on the cluster, and what became of it.
final class APIWriter {
  private struct Report: Decodable {
    let acknowledged: Int
    let missing: [String]
    let unserved: Int
    /// Secrets that a server which was up could not give back.
    let unreadable: [String]
    let mostAway: Int
    /// What each server said at which the write was in vain that asked the most of them.
    let worst: [String]
    let longestGap: Double
  }

  private let running: RunningProcess
  private let report: URL

  /// Begins to write twice a second through some servers' own addresses.
  init(_ workingCopy: WorkingCopy) throws {
    report = workingCopy.folder.appendingPathComponent("writer.json")
    running = try workingCopy.beginClient("writer", ["0.5", report.path])
  }

  /// Requires that no acknowledged write is lost, that every write found a server, and that never
  /// more than one server was away at once.
  func expectNothingLost() throws {
    running.signal(SIGTERM)
    let ran = running.finish()
    let data = try #require(FileManager.default.contents(atPath: report.path), "\(ran.all)")
    let report = try JSONDecoder().decode(Report.self, from: data)
    #expect(report.acknowledged > 0)
    #expect(report.missing.isEmpty, "\(report.missing)")
    #expect(report.unreadable.isEmpty, "\(report.unreadable)")
    #expect(report.unserved == 0, "\(report)")
    #expect(report.mostAway <= 1, "\(report)")
  }
}

/// A web app with three replicas, and a client that polls it while the cluster changes.
final class WebApp {
  private struct Report: Decodable {
    let polls: Int
    let failures: [String]
    let pods: [String]
  }

  private let running: RunningProcess

  /// Deploys the app, waits until all replicas are ready, and starts to poll.
  init(_ workingCopy: WorkingCopy) throws {
    let manifest = try String(
      contentsOf: repository.appendingPathComponent("Tests/Lab/web-app.yaml"), encoding: .utf8)
    let deployed = try workingCopy.lab.inside(
      "master-1",
      """
      k3s kubectl apply -f - <<'END' && k3s kubectl rollout status deployment/web --timeout=10m
      \(manifest)
      END
      """)
    try #require(deployed.status == 0, "\(deployed.all)")
    running = try workingCopy.beginClient("poller", [])
  }

  /// Requires that every poll found a replica that answered, and returns the pods that did.
  @discardableResult
  func expectAlwaysAnswered() throws -> [String] {
    running.signal(SIGTERM)
    let ran = running.finish()
    try #require(ran.status == 0, "\(ran.all)")
    let report = try JSONDecoder().decode(Report.self, from: Data(ran.output.utf8))
    #expect(report.pods.count >= 3, "\(report)")
    #expect(report.failures.isEmpty, "\(report)")
    return report.pods
  }
}

extension WorkingCopy {
  /// Starts a program of Tests/Lab/programs with a kubeconfig, its arguments and the servers' addresses.
  fileprivate func beginClient(_ name: String, _ arguments: [String]) throws -> RunningProcess {
    let config = try lab.inside("master-1", "cat /etc/rancher/k3s/k3s.yaml")
    try write(config.output, to: "\(name).kubeconfig")
    let program = repository.appendingPathComponent("Tests/Lab/programs/\(name)").path
    return try begin(
      program, ["\(name).kubeconfig"] + arguments + (1...3).map { "10.77.0.1\($0)" })
  }
}

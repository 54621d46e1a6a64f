import Foundation
import TestSupport
import Testing

/// A client that continuously writes Secrets through the API to detect lost writes and downtime.
final class APIWriter {
  private struct Report: Decodable {
    let acknowledged: Int
    let missing: [String]
    /// The number of writes that no server accepted.
    let unserved: Int
    /// Secrets that a running server failed to return.
    let unreadable: [String]
    /// The largest number of servers that were unavailable during a single write.
    let mostAway: Int
    /// The errors of the write that failed on the largest number of servers.
    let worst: [String]
    let longestGap: Double
  }

  private let process: RunningProcess
  private let report: URL

  /// Starts writing twice a second, connecting directly to the first three servers.
  init(_ workingCopy: WorkingCopy) throws {
    report = workingCopy.folder.appendingPathComponent("writer.json")
    process = try workingCopy.startClient("writer", ["0.5", report.path])
  }

  /// Stops the writer and checks that no write was lost or failed.
  ///
  /// Also checks that at most one server was unavailable at a time.
  func expectNoLostWrites() throws {
    process.signal(SIGTERM)
    let result = process.finish()
    let data = try #require(FileManager.default.contents(atPath: report.path), "\(result.all)")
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

  private let pollerProcess: RunningProcess

  /// Deploys the app, waits until all replicas are ready, and starts to poll.
  init(_ workingCopy: WorkingCopy) throws {
    let manifest = try String(
      contentsOf: repository.appendingPathComponent("Tests/Lab/web-app.yaml"), encoding: .utf8)
    let deployed = try workingCopy.lab.shell(
      "master-1",
      """
      k3s kubectl apply -f - <<'END' && k3s kubectl rollout status deployment/web --timeout=10m
      \(manifest)
      END
      """)
    try #require(deployed.status == 0, "\(deployed.all)")
    pollerProcess = try workingCopy.startClient("poller", [])
  }

  /// Stops polling, expects that every poll succeeded, and returns the pods that responded.
  @discardableResult
  func expectNoDowntime() throws -> [String] {
    pollerProcess.signal(SIGTERM)
    let result = pollerProcess.finish()
    try #require(result.status == 0, "\(result.all)")
    let report = try JSONDecoder().decode(Report.self, from: Data(result.output.utf8))
    #expect(report.pods.count >= 3, "\(report)")
    #expect(report.failures.isEmpty, "\(report)")
    return report.pods
  }
}

extension WorkingCopy {
  /// Starts a client from Tests/Lab/programs, passing a kubeconfig, `arguments` and the server addresses.
  fileprivate func startClient(_ name: String, _ arguments: [String]) throws -> RunningProcess {
    let config = try lab.shell("master-1", "cat /etc/rancher/k3s/k3s.yaml")
    try write(config.output, to: "\(name).kubeconfig")
    let program = repository.appendingPathComponent("Tests/Lab/programs/\(name)").path
    return try start(
      program, ["\(name).kubeconfig"] + arguments + (1...3).map { "10.77.0.1\($0)" })
  }
}

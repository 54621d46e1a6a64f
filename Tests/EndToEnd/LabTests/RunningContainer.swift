import Foundation
import TestSupport
import Testing

/// A running container, as reported by the container runtime.
///
/// The Kubernetes API is unreliable after a restore, because it may still return pod statuses from the snapshot.
struct RunningContainer: Decodable {
  let id: String
  let podSandboxId: String

  private struct List: Decodable { let containers: [RunningContainer] }

  /// Returns the running containers of all hosts.
  static func all(in workingCopy: WorkingCopy) throws -> [RunningContainer] {
    var containers: [RunningContainer] = []
    for host in workingCopy.hosts {
      let result = try workingCopy.lab.shell(host, "k3s crictl --timeout 60s ps --output json")
      try #require(result.status == 0, "\(result.all)")
      containers += try JSONDecoder().decode(List.self, from: Data(result.output.utf8)).containers
    }
    return containers
  }
}

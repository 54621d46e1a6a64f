import Foundation
import TestSupport
import Testing

/// A container as the runtime reports it; after a restore, the API may still have the snapshot's pod statuses.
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

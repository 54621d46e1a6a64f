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
      let ran = try workingCopy.lab.inside(host, "k3s crictl --timeout 60s ps --output json")
      try #require(ran.status == 0, "\(ran.all)")
      containers += try JSONDecoder().decode(List.self, from: Data(ran.output.utf8)).containers
    }
    return containers
  }
}

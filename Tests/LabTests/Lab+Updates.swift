import Foundation
import TestSupport
import Testing

extension Lab {
  /// Offers a package update that needs a reboot, and whose installation runs `work`.
  func publishUpdate(on node: String, _ work: String) throws {
    let script = try String(
      contentsOf: repository.appending(path: "Tests/Lab/programs/publish-update"), encoding: .utf8)
    let made = try inside(node, "set -- '\(work)'\n\(script)")
    try #require(made.status == 0, "\(made.all)")
  }

  func bootID(_ node: String) throws -> String {
    try inside(node, "cat /proc/sys/kernel/random/boot_id").output
  }

  func updateVersion(on node: String) throws -> String {
    try inside(node, "dpkg-query -W -f '${Version}' linux-firmware-lab").output
  }

  /// How often the newer package was installed.
  func updateCount(on node: String) throws -> Int {
    try inside(node, "cat /var/tmp/updates 2>/dev/null || true").output
      .split(separator: "\n").count
  }
}

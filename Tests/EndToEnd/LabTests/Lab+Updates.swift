import Foundation
import TestSupport
import Testing

extension Lab {
  /// Publishes a package update that needs a reboot and runs `command` during installation.
  func publishUpdate(on node: String, _ command: String) throws {
    let script = try String(
      contentsOf: repository.appending(path: "Tests/Lab/programs/publish-update"), encoding: .utf8)
    let published = try shell(node, "set -- '\(command)'\n\(script)")
    try #require(published.status == 0, "\(published.all)")
  }

  func bootID(_ node: String) throws -> String {
    try shell(node, "cat /proc/sys/kernel/random/boot_id").output
  }

  func updateVersion(on node: String) throws -> String {
    try shell(node, "dpkg-query -W -f '${Version}' linux-firmware-lab").output
  }

  /// Returns how many times the update was installed.
  func updateCount(on node: String) throws -> Int {
    try shell(node, "cat /var/tmp/updates 2>/dev/null || true").output
      .split(separator: "\n").count
  }
}

import Foundation
import TestSupport
import Testing

extension Lab {
  /// Runs a script from Tests/Lab/profiles on a node.
  func applyProfile(_ name: String, to host: String, password: String = "", proxy: String = "")
    throws
  {
    let script = try String(
      contentsOf: repository.appending(path: "Tests/Lab/profiles/\(name).sh"), encoding: .utf8)
    let result = try run(
      Self.script,
      ["exec", host, "--name", self.name, "--dir", folder.path, "--", "env"]
        + ["PASSWORD=\(password)", "PROXY=\(proxy)", "sh", "-c", script])
    try #require(result.status == 0, "\(name) on \(host): \(result.all)")
  }
}

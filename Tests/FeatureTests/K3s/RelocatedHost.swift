import Foundation
import HelixModel
import HelixPlan
import TestSupport

/// A directory that replaces /etc, /run, /usr/local and /var/lib for scripts that delete or mount there.
struct RelocatedHost {
  let root: ScratchFolder

  init() throws {
    root = try ScratchFolder()
    for directory in ["etc/systemd/system", "run/systemd/system", "usr/local/bin", "var/lib"] {
      try root.folder(directory)
    }
    try root.program("#!/bin/sh\necho \"$*\" >>\(root.file("calls"))\n", "bin/systemctl")
  }

  /// The arguments of every call of systemctl.
  var calls: [String] { root.text(of: "calls").split(separator: "\n").map(String.init) }

  func install(_ script: String, at path: String) throws {
    try root.program(relocated(script), String(path.dropFirst()))
  }

  func run(_ script: String) throws -> ProcessResult {
    try TestSupport.run("/bin/sh", ["-euc", prepared(script)])
  }

  /// Runs a script with its own mounts, network and processes; see `needsRootOrUserNamespace`.
  func runIsolated(_ script: String) throws -> ProcessResult {
    try unshare(
      ["--mount", "--net", "--pid", "--fork", "--mount-proc", "sh", "-euc", prepared(script)])
  }

  /// The PATH has no sbin, so the host has no iptables.
  private func prepared(_ script: String) -> String {
    "cd \(root.path)\nexport PATH=\(root.path)/bin:/usr/bin:/bin\n\(relocated(script))"
  }

  private func relocated(_ script: String) -> String {
    script.replacingOccurrences(
      of: #"(?<![\w/}])/(etc|run|usr/local|var/lib)/"#, with: "\(root.path)/$1/",
      options: .regularExpression)
  }
}

import Foundation
import HelixModel
import HelixPlan
import TestSupport
import Testing

/// A fake host that runs real scripts in a scratch directory, with stub programs first in `PATH`.
///
/// Scripts start in the scratch directory, which is exported as `$ROOT`. Absolute paths in system directories are
/// rewritten ("relocated") to point below `$ROOT`. This is not a sandbox: all other paths and unstubbed programs refer
/// to the real machine.
struct ShellHost: Sendable {
  static let systemDirectories = [
    "/boot/", "/etc/", "/run/", "/usr/local/", "/var/lib/", "/var/run/",
  ]

  /// The directories that exist on a host with k3s.
  static let k3sDirectories = [
    "etc/rancher/k3s", "usr/local/bin", "var/lib/rancher/k3s", "var/lib/apt/lists",
    "var/lib/helix-infra", "run", "boot",
  ]

  let root: ScratchFolder
  /// Shell commands that run before every script, with their paths left unchanged.
  var prelude = ""
  private let relocatedDirectories: [String]
  private let environment: [String: String]

  /// Creates a host that has /etc/os-release and the given empty directories.
  init(
    directories: [String] = k3sDirectories,
    relocating relocatedDirectories: [String] = systemDirectories,
    environment: [String: String] = ProcessInfo.processInfo.environment
  ) throws {
    root = try ScratchFolder()
    self.relocatedDirectories = relocatedDirectories
    self.environment = environment
    for directory in ["bin"] + directories { try root.folder(directory) }
    try write("ID=debian\nVERSION_ID=13\nPRETTY_NAME='Debian 13'\n", to: "etc/os-release")
  }

  /// Returns a host with no k3s and a systemctl stub that records its calls and always succeeds.
  ///
  /// `PATH` has no sbin directory, so the host has no iptables.
  static func withSystemd() throws -> ShellHost {
    var host = try ShellHost(directories: [
      "etc/systemd/system", "run/systemd/system", "usr/local/bin", "var/lib",
    ])
    host.prelude = "PATH=$ROOT/bin:/usr/bin:/bin\n"
    try host.write("", to: "calls")
    try host.program("systemctl", "")
    return host
  }

  // MARK: - Programs

  /// Installs a stub that records its arguments in `calls` and then runs `body`.
  ///
  /// Paths in `body` are not relocated below `$ROOT`.
  func program(_ name: String, _ body: String) throws {
    try root.program(
      "#!/bin/sh\nprintf '%s\\n' \"$*\" >>\(root.file("calls"))\n\(body)\n",
      Self.path(ofProgram: name))
  }

  /// Installs a stub that runs `body` without recording the call.
  ///
  /// System paths in `body` are relocated below `$ROOT`.
  func stub(_ name: String, _ body: String) throws {
    try install("#!/bin/sh\n\(body)\n", at: "/" + Self.path(ofProgram: name))
  }

  /// Installs an executable script on the fake host, relocating its system paths below `$ROOT`.
  func install(_ script: String, at path: String) throws {
    try root.program(relocated(script), String(path.dropFirst()))
  }

  /// Returns the path of a program, relative to the root.
  static func path(ofProgram name: String) -> String {
    name.hasPrefix("k3s") ? "usr/local/bin/\(name)" : "bin/\(name)"
  }

  /// The arguments of every recorded call, in order.
  var calls: [String] {
    get throws { try read("calls").split(separator: "\n").map(String.init) }
  }

  // MARK: - Files

  func write(_ text: String, to path: String) throws {
    try root.write(text, to: path)
  }

  func path(_ path: String) -> String { root.file(path) }

  func read(_ path: String) throws -> String {
    try String(contentsOfFile: root.file(path), encoding: .utf8)
  }

  /// Returns the contents of all text files below the directories, by path.
  func files(below folders: [String]) throws -> [String: String] {
    var files: [String: String] = [:]
    for folder in folders {
      for name in try FileManager.default.subpathsOfDirectory(atPath: root.file(folder)) {
        if let text = try? read("\(folder)/\(name)") { files["\(folder)/\(name)"] = text }
      }
    }
    return files
  }

  func remove(_ path: String) throws {
    try FileManager.default.removeItem(atPath: root.file(path))
  }

  func setModificationTime(of path: String, to time: String) throws {
    _ = try run(script: "touch -d '\(time)' '\(root.file(path))'")
  }

  // MARK: - Scripts

  /// Runs a script without `set -eu`, matching how fact and wait scripts are executed.
  func run(script: String, in shell: String = "sh") throws -> ProcessResult {
    try run(relocatedScript: relocated(script), in: shell)
  }

  /// Runs a script with `set -eu`, as the executor runs a step.
  func apply(_ script: String, in shell: String = "sh") throws -> ProcessResult {
    try run(script: "set -eu\n\(script)", in: shell)
  }

  /// Runs a script with `set -eu` in new mount, network and PID namespaces; see `needsRootOrUserNamespace`.
  func applyIsolated(_ script: String) throws -> ProcessResult {
    try unshare([
      "--mount", "--net", "--pid", "--fork", "--mount-proc", "sh", "-euc",
      header + relocated(script),
    ])
  }

  /// Runs a script with `set -eu` and returns its stdout; the test fails unless the script succeeds.
  @discardableResult
  func output(of script: String) throws -> String {
    let result = try apply(script)
    try #require(result.status == 0, "\(result.all)")
    return result.output
  }

  private func run(relocatedScript script: String, in shell: String) throws -> ProcessResult {
    try TestSupport.run(script: header + script, in: shell, environment: environment)
  }

  private var header: String {
    """
    export ROOT=\(shellQuoted(root.path))
    cd "$ROOT" || exit
    export PATH="$ROOT/bin:$PATH"
    \(prelude)

    """
  }

  // MARK: - Facts

  /// Runs a fact's script and returns the parsed value.
  ///
  /// The fact prelude and the shell functions in `stubs` are loaded first.
  func ask<Value>(_ fact: Fact<Value>, after stubs: String = "", in shell: String = "sh") throws
    -> Value
  {
    try askRaw(fact, after: stubs, in: shell).0
  }

  /// Runs a fact as `ask` does, and returns its value and its unparsed output.
  func askRaw<Value>(
    _ fact: Fact<Value>, after stubs: String = "", in shell: String = "sh"
  ) throws -> (Value, String) {
    let script = """
      HELIX_KEY=key
      HELIX_NOW=$(date +%s)
      \(FactPrelude.script)
      \(stubs)
      \(relocated(fact.request.script))
      """
    let answer = answer(to: fact.request, from: try run(relocatedScript: script, in: shell))
    return (try fact.parse(answer), answer.output)
  }

  /// Runs only the command of a request, without the fact prelude or the request's setup.
  func answer(to request: FactRequest, in shell: String = "sh") throws -> FactAnswer {
    let script = request.batchScript == nil ? request.command : request.script
    return answer(to: request, from: try run(script: "(eval \(shellQuoted(script)))", in: shell))
  }

  private func answer(to request: FactRequest, from result: ProcessResult) -> FactAnswer {
    FactAnswer(
      status: Int(result.status),
      output: request.redacting(result.output).replacingOccurrences(of: root.path, with: ""))
  }

  // MARK: - Relocation

  private func relocated(_ script: String) -> String {
    relocatedDirectories.reduce(script) { $0.prefixingPaths(in: $1, with: root.path) }
  }
}

extension String {
  /// Inserts `root` before each absolute path that starts with `directory` and is not yet below `root`.
  ///
  /// A match after a word character or `}` is skipped, because it is in the middle of a path such as
  /// `$data/agent/etc/`.
  fileprivate func prefixingPaths(in directory: String, with root: String) -> String {
    withCString { start in
      var (copied, next, result) = (start, start, "")
      while let found = strstr(next, directory).map({ UnsafePointer<CChar>($0) }) {
        next = found + 1
        let previous = found == start ? 0 : UInt8(truncatingIfNeeded: found[-1])
        let isInsidePath = isalnum(Int32(previous)) != 0 || "_}".utf8.contains(previous)
        if isInsidePath || strncmp(found, root, root.utf8.count) == 0 { continue }
        let before = UnsafeRawBufferPointer(start: copied, count: found - copied)
        result += String(decoding: before, as: UTF8.self) + root
        copied = found
      }
      return result + String(cString: copied)
    }
  }
}

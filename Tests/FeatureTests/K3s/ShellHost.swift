import Foundation
import HelixModel
import HelixPlan
import TestSupport

/// A folder that stands for a host's root, with programs that only write down what they are asked.
final class ShellHost: Sendable {
  private let root: ScratchFolder

  init() throws {
    root = try ScratchFolder()
    for folder in [
      "bin", "etc/rancher/k3s", "usr/local/bin", "var/lib/rancher/k3s", "var/lib/apt/lists",
      "var/lib/helix-infra", "run", "boot",
    ] {
      try root.folder(folder)
    }
  }

  /// Puts a program there; what it was asked stands in `calls`.
  func program(_ name: String, _ body: String) throws {
    let folder = name.hasPrefix("k3s") ? "usr/local/bin" : "bin"
    try root.program(
      "#!/bin/sh\nprintf '%s\\n' \"$*\" >>\(root.file("calls"))\n\(body)\n", "\(folder)/\(name)")
  }

  /// Every call of every program, in order.
  var calls: [String] {
    get throws { try read("calls").split(separator: "\n").map(String.init) }
  }

  func write(_ text: String, to path: String) throws {
    try root.write(text, to: path)
  }

  func path(_ path: String) -> String { root.file(path) }

  func read(_ path: String) throws -> String {
    try String(contentsOfFile: root.file(path), encoding: .utf8)
  }

  /// The texts of all files below some folders.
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

  func date(_ path: String, _ when: String) throws {
    _ = try shell("touch -d '\(when)' '\(root.file(path))'")
  }

  func run(_ instruction: Instruction) throws -> ProcessResult {
    switch instruction {
    case .run(let script): try shell(inRoot(script))
    case .launch(let launch): try shell(inRoot(launch.script))
    case .wait(let wait): try shell(inRoot(wait.script))
    default: throw Diagnostic("the instruction has no script")
    }
  }

  /// Runs instructions with `set -eu`, as the executor does, and stops at the first failure.
  ///
  /// The value of a secret is its name followed by `-value`.
  func apply(_ instructions: [Instruction]) throws -> ProcessResult {
    var result = try shell("true")
    for instruction in instructions where result.status == 0 {
      let script: String
      switch instruction {
      case .run(let text): script = text
      case .launch(let launch): script = launch.script
      case .wait(let wait): script = wait.script
      case .write(let file):
        try write(filled(file.content), to: String(file.path.dropFirst()))
        continue
      case .feed(let feed):
        try write(filled(feed.input), to: "stdin")
        script = "exec <\"$ROOT/stdin\"\n\(feed.script)"
      default: throw Diagnostic("the instruction has no script")
      }
      result = try shell("set -eu\n\(inRoot(script))")
    }
    return result
  }

  private func filled(_ text: TemplateText) throws -> String {
    try text.parts.map { part -> String in
      switch part {
      case .literal(let literal): literal
      case .secret(let name): "\(name.bare.rawValue)-value"
      case .coded(let inner, let coding): coding.applied(to: try filled(inner)) ?? ""
      case .learned: throw Diagnostic("the text has a part that cannot be filled in")
      }
    }.joined()
  }

  func ask<Value>(_ fact: Fact<Value>) throws -> Value { try askRaw(fact).0 }

  func askRaw<Value>(_ fact: Fact<Value>) throws -> (Value, String) {
    let result = try shell(
      "HELIX_KEY=key\nHELIX_NOW=$(date +%s)\n\(FactPrelude.script)\n\(inRoot(fact.request.script))"
    )
    let output = result.output.replacingOccurrences(of: root.path, with: "")
    return (try fact.parse(FactAnswer(status: Int(result.status), output: output)), output)
  }

  private func inRoot(_ script: String) -> String {
    [
      "/etc/rancher", "/etc/systemd/system", "/usr/local/bin", "/var/lib/rancher", "/var/lib/apt",
      "/var/lib/helix-infra", "/var/run/reboot", "/run/reboot", "/run/helix-", "/boot/",
    ].reduce(script) { text, path in
      path == "/run/reboot"
        // Below /var it has been moved already.
        ? text.replacingBytes(" /run/reboot", with: " \(root.path)/run/reboot")
        : text.replacingBytes(path, with: root.path + path)
    }
  }

  private func shell(_ script: String) throws -> ProcessResult {
    var environment = ProcessInfo.processInfo.environment
    environment["ROOT"] = root.path
    environment["PATH"] = "\(root.path)/bin:\(environment["PATH"] ?? "/usr/bin:/bin")"
    return try TestSupport.run(script: script, environment: environment)
  }
}

extension FactRequest {
  /// A script that prints the answer to this request alone.
  var script: String {
    guard let together else { return (setup + [command]).joined(separator: "\n") }
    return """
      helix_begin() { :; }
      helix_end() { :; }
      printf '0\\t%s\\n' \(shellQuoted(command)) | (eval \(shellQuoted(together)))
      """
  }
}

extension String {
  /// Replaces a non-empty text; Foundation takes longer for a script than the shell does to run it.
  func replacingBytes(_ old: String, with new: String) -> String {
    withCString { start in
      var (rest, result) = (start, "")
      while let found = strstr(rest, old).map({ UnsafePointer<CChar>($0) }) {
        let before = UnsafeRawBufferPointer(start: rest, count: found - rest)
        result += String(decoding: before, as: UTF8.self) + new
        rest = found + old.utf8.count
      }
      return result + String(cString: rest)
    }
  }
}

import Foundation
import TestSupport
import Testing

/// A test case in `Scripts/` that consists of commands, their expected output and their input files.
struct Script: CustomTestStringConvertible, Sendable {
  struct Run: Sendable {
    var arguments: [String]
    var expectation: String
  }

  let path: URL
  /// The first line, which describes the tested behaviour.
  let summary: String
  var runs: [Run] = []
  /// The input files section of the script, starting at the first `===` line.
  var filesText = ""

  var testDescription: String { "\(path.lastPathComponent): \(summary)" }

  static let folder = repository.appending(path: "Tests/Modules/CLI/HelixCLITests/Scripts")

  static let all: [Script] = {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: folder.path)) ?? []
    return names.filter { $0.hasSuffix(".txt") }.sorted().compactMap { name in
      try? Script(folder.appendingPathComponent(name))
    }
  }()

  init(_ path: URL) throws {
    self.path = path
    let text = try String(contentsOf: path, encoding: .utf8)
    var head = Substring(text)
    if let mark = text.range(of: "\n=== ") {
      head = text[..<mark.lowerBound]
      filesText = String(text[text.index(after: mark.lowerBound)...])
    }
    var lines = head.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    summary = lines.removeFirst()
    for line in lines {
      if line.hasPrefix("$ helix-infra") {
        let arguments = line.dropFirst("$ helix-infra".count).split(separator: " ")
        runs.append(Run(arguments: arguments.map(String.init), expectation: ""))
      } else if !runs.isEmpty, !line.isEmpty {
        runs[runs.count - 1].expectation += line + "\n"
      }
    }
  }

  /// Writes the input files to a directory; `=== name -> target` creates a symbolic link.
  func writeFiles(in folder: URL) throws {
    for part in ("\n" + filesText).components(separatedBy: "\n=== ").dropFirst() {
      let newline = part.firstIndex(of: "\n") ?? part.endIndex
      let names = part[..<newline].components(separatedBy: " -> ")
      let file = folder.appendingPathComponent(names[0])
      try FileManager.default.createDirectory(
        at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
      if names.count == 2 {
        try FileManager.default.createSymbolicLink(
          atPath: file.path, withDestinationPath: names[1])
        continue
      }
      let text = part[newline...].dropFirst()
      try (text + (text.hasSuffix("\n") ? "" : "\n")).write(
        to: file, atomically: true, encoding: .utf8)
    }
  }

  /// Returns the script's text with the expected output replaced by the actual output.
  func textWithActualOutput(_ actual: [String]) -> String {
    let runs = zip(self.runs, actual).map { run, actual in
      "\n$ helix-infra \(run.arguments.joined(separator: " "))\n\(actual)"
    }
    let files = filesText.isEmpty ? "" : "\n" + filesText
    return "\(summary)\n\(runs.joined())\(files)"
  }
}

@Suite("command line output")
struct ScriptTests {
  @Test("the commands in each test script print the expected output", arguments: Script.all)
  func script(_ script: Script) throws {
    let folder = FileManager.default.temporaryDirectory
      .appendingPathComponent("helix-script-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: folder) }
    try script.writeFiles(in: folder)
    let actual = try script.runs.map { try transcript($0.arguments, in: folder) }
    if isRecording {
      try script.textWithActualOutput(actual).write(
        to: script.path, atomically: true, encoding: .utf8)
      Issue.record("recorded; read the difference, then run without HELIX_RECORD")
    }
    for (run, actual) in zip(script.runs, actual) {
      #expect(actual == run.expectation, "helix-infra \(run.arguments.joined(separator: " "))")
    }
  }

  @Test("finds the test scripts")
  func scriptsAreFound() { #expect(Script.all.count >= 8) }

  /// Runs helix-infra, and returns its exit status and its prefixed stdout and stderr lines.
  private func transcript(_ arguments: [String], in folder: URL) throws -> String {
    let ran = try run(
      helixInfra, arguments, in: folder,
      environment: [
        "PATH": "/usr/bin:/bin", "HOME": folder.path, "COLUMNS": "80",
        // Pin the login user, because it appears in messages and would otherwise depend on who runs the tests.
        "ANSIBLE_REMOTE_USER": "root",
      ])
    return "exit \(ran.status)\n" + prefixingLines(ran.output, "out> ")
      + prefixingLines(ran.errors, "err> ")
  }

  private func prefixingLines(_ text: String, _ mark: String) -> String {
    var lines = text.components(separatedBy: "\n")
    if lines.last == "" { lines.removeLast() }
    return lines.map { "\(mark)\($0)\n" }.joined()
  }
}

import Foundation
import HelixModel
import TestSupport
import Testing
import HelixYAML

@testable import HelixInventory

/// Runs the installed `ansible-inventory` as the reference implementation.
enum Oracle {
  static let program: String? = {
    let environment = ProcessInfo.processInfo.environment
    let folders =
      [environment["HELIX_ORACLES"].map { $0 + "/bin" }].compactMap { $0 }
      + (environment["PATH"] ?? "").split(separator: ":").map(String.init)
    return folders.map { $0 + "/ansible-inventory" }
      .first { FileManager.default.isExecutableFile(atPath: $0) }
  }()

  /// Whether to run the comparison tests: always in CI, and otherwise only if Ansible is installed.
  static var mustRun: Bool {
    program != nil || ProcessInfo.processInfo.environment["CI"] == "true"
  }

  static let skipReason: Comment =
    "ansible-inventory is neither on PATH nor in $HELIX_ORACLES/bin (pip install ansible-core)"

  static func query(_ arguments: [String], about file: URL) throws -> String {
    try answer(of: try #require(program), ["-i", file.path] + arguments)
  }

  /// Runs a script with Ansible's Python interpreter.
  static func python(_ script: URL, _ arguments: [String]) throws -> String {
    let program = try String(contentsOfFile: try #require(program), encoding: .utf8)
    let first = try #require(program.split(separator: "\n").first)
    return try answer(of: String(first.dropFirst(2)), [script.path] + arguments)
  }

  private static func answer(of program: String, _ arguments: [String]) throws -> String {
    var environment = ProcessInfo.processInfo.environment
    environment["LC_ALL"] = "C.UTF-8"
    environment["ANSIBLE_NOCOLOR"] = "1"
    environment["ANSIBLE_LOCALHOST_WARNING"] = "0"
    let ran = try run(program, arguments, environment: environment)
    try #require(ran.status == 0, "\(ran.all)")
    return ran.output.hasSuffix("\n") ? String(ran.output.dropLast()) : ran.output
  }
}

/// Generates random values for INI inventories.
private enum INISample {
  /// Values that can appear unquoted on a host line.
  static let words = [
    "a#b", "80,443", "12_345", "0644", "'x'#y", "True#c", "x\\#y", "#c", "1.50",
  ]

  private static let atoms = [
    "'a b'", #"'it\'s # x'"#, "''", "'''a'b'''", "u'é'", #"r'\d'"#, #"'\x41\t\q\101\u00e9'"#,
    #"'\x4'"#, "'a' 'b'", "0", "00", "7", "12_345", "1__0", "0644", "0x_1F", "0o17", "0b12", "1.50",
    "1.", ".5", "1e3", "1E-7", "01.5", "1.2.3", "-3", "+4", "- 5", "--5", "-True", "True", "None",
    "false", "yes", "10.0.0.1", "1h", "~/.ssh/key", "{{ x }}.lan", "http://x/#y", "'open", "a b",
    "",
  ]
  private static let lineSuffixes = ["", "", "", " # c", "#c", " ; c", ",", " 'b'", " #"]

  static func value(_ random: inout SeededGenerator) -> String {
    func one(_ texts: [String]) -> String { texts.randomElement(using: &random) ?? "" }
    let atom = one(atoms)
    let body =
      switch Int.random(in: 0..<9, using: &random) {
      case 0: "[\(atom), \(one(atoms))]"
      case 1: "(\(atom))"
      case 2: "(\(atom), [\(one(atoms)),], ())"
      case 3: "{\(atom)}"
      case 4: "{'k': \(atom), \(one(["2", "1.5", "'k'", "None"])): {'x': \(one(atoms))}}"
      case 5: "\(atom),\(one(atoms))"
      default: atom
      }
    return body + one(lineSuffixes)
  }
}

@Suite(
  "Comparison with ansible-inventory", .enabled(if: Oracle.mustRun, Oracle.skipReason), .serialized)
struct OracleTests {
  static let folders = FixtureFolder.all("good") + [FixtureFolder.exampleInventory]

  private func hostsFile(of folder: FixtureFolder) throws -> URL {
    let names = try #require(folder.reader.names(in: "inventory"))
    // If cluster.yaml exists, pass the hosts file instead of the directory, so that Ansible does not parse cluster.yaml
    // as a hosts file.
    guard names.contains("cluster.yaml"),
      let name = HostsFileFinder.names.first(where: names.contains)
    else {
      return folder.url
    }
    return folder.url.appendingPathComponent(name)
  }

  /// Compares line by line, so that a failure shows the differing lines.
  private func expectSame(_ ours: String, _ theirs: String) {
    #expect(
      ours.split(separator: "\n", omittingEmptySubsequences: false)
        == theirs.split(separator: "\n", omittingEmptySubsequences: false))
  }

  @Test("--list and --graph output is identical to Ansible's", arguments: sampled(folders))
  func listings(folder: FixtureFolder) throws {
    let inventory = try InventoryReader.read(folder: "inventory", reader: folder.reader)
    let file = try hostsFile(of: folder)
    try expectSame(InventoryListing.list(inventory), Oracle.query(["--list"], about: file))
    try expectSame(InventoryListing.graph(inventory), Oracle.query(["--graph"], about: file))
  }

  @Test("--host output is identical to Ansible's")
  func host() throws {
    let folder = try #require(FixtureFolder.all("good").first { $0.name == "precedence" })
    let inventory = try InventoryReader.read(folder: "inventory", reader: folder.reader)
    let file = try hostsFile(of: folder)
    for name in inventory.hosts.map(\.name) {
      try expectSame(
        InventoryListing.host(name, in: inventory),
        Oracle.query(["--host", name.rawValue], about: file))
    }
  }

  /// Generates valid and malformed Python literals and comments from a fixed seed.
  @Test("parses INI values like Ansible, with and without comments")
  func values() throws {
    var random = SeededGenerator(seed: 20)
    var lines = ["[servers]"]
    for number in 0..<40 {
      let quoted = INISample.value(&random).replacing("\\", with: "\\\\")
        .replacing("\"", with: "\\\"")
      let word = INISample.words.randomElement(using: &random) ?? ""
      lines.append("host-\(number) quoted=\"\(quoted)\" word=\(word) last=1")
    }
    lines.append("[servers:vars]")
    lines += (0..<600).map { "v\($0) = \(INISample.value(&random))" }
    let text = lines.joined(separator: "\n") + "\n"
    let folder = try ScratchFolder()
    let file = URL(fileURLWithPath: folder.path).appendingPathComponent("hosts.ini")
    try Data(text.utf8).write(to: file)
    let inventory = try InventoryReader.read(
      folder: "inventory", reader: MemoryReader(files: ["inventory/hosts.ini": text]))
    for host in ["host-0", "host-1"] {
      try expectSame(
        InventoryListing.host(HostName(host), in: inventory),
        Oracle.query(["--host", host], about: file))
    }
  }

  /// Each pattern must be compared in at least one inventory.
  ///
  /// Inventories that lack one of the pattern's names are skipped, because only Ansible accepts unknown names.
  @Test("host patterns select the same hosts in the same order as Ansible")
  func patterns() throws {
    let root = FixtureFolder.root.appendingPathComponent("oracle")
    let list = root.appendingPathComponent("patterns.txt")
    let patterns = try String(contentsOf: list, encoding: .utf8).split(separator: "\n")
    var compared: Set<Substring> = []
    for name in ["precedence", "ranges-and-merges", "reference", "group-named-as-host"] {
      let folder = try #require(
        (FixtureFolder.all("good") + FixtureFolder.all("odd")).first { $0.name == name })
      let inventory = try InventoryReader.read(folder: "inventory", reader: folder.reader)
      let theirs = try Oracle.python(
        root.appendingPathComponent("patterns.py"), [hostsFile(of: folder).path, list.path])
      for (pattern, answer) in zip(patterns, theirs.split(separator: "\n")) {
        let text = Located(
          String(pattern), at: HelixModel.SourceLocation(file: "p", line: 1, column: 1))
        guard let hosts = try? HostPattern(text).select(from: inventory) else { continue }
        #expect("\(pattern) = " + hosts.map(\.rawValue).joined(separator: " ") == answer)
        compared.insert(pattern)
      }
    }
    #expect(patterns.filter { !compared.contains($0) } == [])
  }

  @Test("resolves plain scalars like Ansible")
  func scalars() throws {
    let root = FixtureFolder.root.appendingPathComponent("oracle")
    let list = root.appendingPathComponent("scalars.txt")
    let lines = try String(contentsOf: list, encoding: .utf8).split(separator: "\n")
    let ours = try lines.map { line in
      let document = try YAMLReader.read("- \(line)\n", file: "s")[0]
      let value = try #require(document.list?.first?.value)
      return "\(line) = \(JSONText.write(value))"
    }
    let theirs = try Oracle.python(root.appendingPathComponent("scalars.py"), [list.path])
    expectSame(ours.joined(separator: "\n"), theirs)
  }
}

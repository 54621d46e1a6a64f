import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite("invalid SSH config files")
struct BrokenConfigTests {
  private let folder: ScratchFolder
  private let local: LocalUser

  init() throws {
    folder = try ScratchFolder()
    try runLocally("/bin/mkdir", "-m", "700", folder.file(".ssh"))
    local = LocalUser(name: "me", home: folder.path, agentSocket: nil)
  }

  private func problems(_ name: String = "web-1") -> [Diagnostic] {
    let place = SourceLocation(file: "hosts.yaml", line: 3, column: 5)
    let host = Host(
      name: "n1", connection: Connection(address: name), groups: [], variables: Mapping(),
      location: place)
    return ConnectionCheck.problems(of: [host, host], local: local)
  }

  @Test("when two hosts have the same address, rejects a run that would change both")
  func duplicateAddresses() throws {
    try folder.write("Host alias\n  HostName 10.0.0.2\n", to: ".ssh/config", mode: 0o600)
    let place = SourceLocation(file: "hosts.yaml", line: 3, column: 5)
    func host(_ name: HostName, _ address: String, through jump: String? = nil) -> Host {
      let arguments = jump.map { ["-J", $0].map { Located($0, at: place) } } ?? []
      return Host(
        name: name, connection: Connection(address: address, sshArguments: arguments), groups: [],
        variables: Mapping(), location: place)
    }
    let hosts = [
      host("a", "10.0.0.2"), host("b", "alias"), host("c", "10.0.0.2", through: "site-c"),
      host("d", "10.0.0.2", through: "site-d"), host("e", "10.0.0.3"),
    ]
    for (changed, severity) in [(["a", "e"], Diagnostic.Severity.warning), (["a", "b"], .error)] {
      let found = ConnectionCheck.problems(
        of: hosts, changing: Set(changed.map { HostName($0) }), local: local)
      #expect(found.map(\.severity) == [severity])
      #expect(found.map(\.summary) == ["\"b\" has the same address as \"a\", 10.0.0.2"])
    }
  }

  @Test(
    "reports all SSH config errors together, each with its source location",
    arguments: [
      ("Usr ops", "1:1-3: unknown ssh option \"Usr\" · did you mean \"User\"?"),
      ("  Port\tmany # all", "1:8-4: \"many\" is not a valid port"),
      ("User ö\nPort=\"x y\"", "2:6-5: \"x y\" is not a valid port"),
      ("User", "1:1-4: User has no value"),
      ("User a b", "1:8-1: User takes one value, but has the extra value \"b\""),
      ("User \"a", "1:6-1: unclosed quotation mark"),
      (
        "Host a\n  ConnectTimeout soon\n  IdentitiesOnly perhaps",
        "2:18-4: \"soon\" is not a valid duration\n3:18-7: \"perhaps\" is not a valid value"
      ),
      ("Match hots a", "1:7-4: \"hots\" is not a valid Match criterion · did you mean \"host\"?"),
      ("Match user", "1:7-4: the criterion \"user\" has no value"),
      ("Match all user a", "1:7-3: \"all\" is combined with other criteria"),
      ("ProxyJump a@,b", "1:11-4: \"a@,b\" is not a valid jump host"),
      ("HostName %p", "1:10-2: \"%p\" in \"%p\" is not supported"),
      (
        "UserKnownHostsFile ${X_Y_Z}",
        "1:20-8: the environment variable \"X_Y_Z\" is not set"
      ),
      ("UserKnownHostsFile a none", "1:20-1: UserKnownHostsFile lists both files and \"none\""),
      ("Ciphers ,", "1:9-1: \",\" lists no algorithms"),
      ("ServerAliveCountMax -1", "1:21-2: \"-1\" is not a valid count"),
    ])
  func errorPositions(text: String, expected: String) throws {
    let path = try folder.write(text + "\n", to: ".ssh/config")
    let reported = problems().map { problem in
      let place = problem.location
      #expect(place?.file == path)
      let remedy =
        (problem.remedy?.text).flatMap { $0.hasPrefix("did you") ? " · \($0)" : nil } ?? ""
      return "\(place?.line ?? 0):\(place?.column ?? 0)-\(place?.length ?? 0):"
        + " \(problem.summary)\(remedy)"
    }
    #expect(reported.joined(separator: "\n") == expected)
  }

  @Test("rejects a config file that other users can write")
  func worldWritableConfig() throws {
    let path = try folder.write("User ops\n", to: ".ssh/config", mode: 0o602)
    #expect(problems().map(\.summary) == ["the SSH config file \(path) is writable by other users"])
    try folder.write("Include more\n", to: ".ssh/config")
    let more = try folder.write("User ops\n", to: ".ssh/more", mode: 0o666)
    #expect(problems().map(\.summary) == ["the SSH config file \(more) is writable by other users"])
  }

  @Test("an include loop is reported once")
  func includeLoop() throws {
    let lines = "Include \(folder.file(".ssh/*"))\nInclude config\nUser ops\n"
    try folder.write(lines, to: ".ssh/config")
    try folder.write(lines, to: ".ssh/other")
    #expect(problems().map(\.summary) == ["\(folder.file(".ssh/config")) is nested too deeply"])
  }

  @Test("rejects a config path that is a directory, and ignores a missing file")
  func missingOrDirectoryConfig() throws {
    #expect(problems().isEmpty)
    try runLocally("/bin/mkdir", folder.file(".ssh/config"))
    #expect(
      problems().map(\.summary)
        == ["cannot read the SSH config file \(folder.file(".ssh/config"))"])
  }

  @Test("random input does not crash the parser")
  func randomBytes() throws {
    var random = SeededGenerator(seed: 3)
    let words = [
      "Host", "Match", "Include", "all", "final", "exec", "ProxyJump", "HostName", "User", "%", "$",
      "${", "\"", "'", "\\", "=", ",", "!", "*", "#", "~", "[", "]:", "@", "ssh://", "+", "-", "^",
    ]
    for _ in 0..<400 {
      var bytes: [UInt8] = []
      for _ in 0..<Int.random(in: 0..<120, using: &random) {
        switch Int.random(in: 0..<4, using: &random) {
        case 0: bytes.append(UInt8.random(in: 0...255, using: &random))
        case 1: bytes.append([10, 32, 9, 13].randomElement(using: &random) ?? 10)
        default: bytes += Array((words.randomElement(using: &random) ?? "").utf8)
        }
      }
      try folder.write(bytes, to: ".ssh/config")
      for problem in problems(["web-1", "", "%", "::1"].randomElement(using: &random) ?? "") {
        #expect(!problem.summary.isEmpty)
      }
    }
  }
}

import Foundation
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("host resources: on a real shell")
struct HostShellTests {
  private let runner = LocalTaskRunner()
  private let folder: SpecialCharacterFolder

  init() throws { folder = try SpecialCharacterFolder() }

  @Test(
    "creates a file with arbitrary content idempotently", .needsRootOrUserNamespace,
    arguments: [
      "", "one\ntwo\n", "no newline", "one\r\ntwo\r\n", "\n\nsize=1\n\n", "'$x' \\n `id` %s\n",
      "cafe\u{301} ☃\n", String(repeating: "0123456789\n", count: 20_000),
    ])
  func newFile(content: String) async throws {
    try await runner.expectConvergence(
      "copy", ["dest": .text(folder("a/b c")), "content": .text(content)], .create)
    #expect(try Array(folder.text(of: "a/b c").utf8) == Array(content.utf8))
    #expect(try folder.mode(of: "a/b c") == 0o644)
  }

  @Test("writes a file containing secrets without revealing the secrets", .needsRootOrUserNamespace)
  func secretFile() async throws {
    let canary = "c4n4ry/7f3a+9b=! 'ü\n"
    var runner = runner
    runner.secrets = ["pw": canary]
    let text: TemplateText = "user=web\npw=\(secret: SecretName("pw"))\n"
    let pair: TemplateText = "web:\(secret: SecretName("pw"))"
    let content = text.followed(by: "auth=").followed(
      by: try #require(pair.coded(.encodedInBase64)))
    let wanted = "user=web\npw=\(canary)\nauth=\(Base64.encode(Array("web:\(canary)".utf8)))"
    let arguments: [String: Value] = ["dest": .text(folder("f")), "content": .sensitive(content)]
    try await runner.expectConvergence("copy", arguments, .create)
    #expect(try folder.text(of: "f") == wanted)
    #expect(try folder.mode(of: "f") == 0o600)

    try folder.write(wanted.replacing("user=web", with: "user=\(canary)"), to: "f", mode: 0o640)
    let (_, observation) = try await runner.observe("copy", arguments)
    let plan = try await runner.plan("copy", arguments)
    await runner.apply(plan)
    #expect(try folder.text(of: "f") == wanted)
    #expect(try folder.mode(of: "f") == 0o640)
    let (_, attributes) = try await runner.observe(
      "file", ["path": .text(folder("f")), "state": .text("file")])
    let encoder = JSONEncoder()
    let seen = [
      String(decoding: try encoder.encode(plan), as: UTF8.self), try HostPlanText.of(plan),
      String(decoding: try encoder.encode(observation), as: UTF8.self),
      String(decoding: try encoder.encode(attributes), as: UTF8.self),
      "\(await runner.recorder.events)",
    ]
    for text in seen {
      #expect(!text.contains("c4n4ry"))
      #expect(!text.contains("YzRuNHJ5"))
      #expect(!text.contains("d2ViOmM0bjRyeS"))
    }
    #expect(seen[0].contains("current content, not read from the host"))
  }

  @Test("detects and fixes a file that differs by one byte")
  func oneByteDifference() async throws {
    try folder.write("one\r\ntwo", to: "file", mode: 0o640)
    try await runner.expectConvergence(
      "copy", ["dest": .text(folder("file")), "content": .text("one\ntwo")], .update)
    #expect(try folder.text(of: "file") == "one\ntwo")
    #expect(try folder.mode(of: "file") == 0o640, "the mode is preserved if the task sets none")
  }

  @Test(
    "fixes the mode and owner of a file whose content matches",
    .enabled(if: geteuid() == 0, "only root can give a file to another user"))
  func attributesOfFile() async throws {
    try folder.write("x\n", to: "file", mode: 0o4755)
    try await runner.expectConvergence(
      "template",
      [
        "dest": .text(folder("file")), "content": .text("x\n"), "mode": .text("0600"),
        "owner": .text("65534"), "group": .text("65534"),
      ], .update)
    #expect(try folder.mode(of: "file") == 0o600)
  }

  @Test("binary files are compared by checksum")
  func binary() async throws {
    try Data([0x7F, 0x45, 0x00, 0xFF, 0xFE]).write(to: URL(filePath: folder("file")))
    let plan = try await runner.plan(
      "copy", ["dest": .text(folder("file")), "content": .text("x")])
    #expect(plan.changes.first?.fields.map(\.name) == ["sha256"])
  }

  @Test(
    "a copy onto a symlink replaces the link and leaves the link's target unchanged",
    .needsRootOrUserNamespace)
  func symlinkAtDestination() async throws {
    try folder.write("dear\n", to: "target")
    try FileManager.default.createSymbolicLink(
      atPath: folder("file"), withDestinationPath: folder("target"))
    try await runner.expectConvergence(
      "copy", ["dest": .text(folder("file")), "content": .text("x")], .replace)
    #expect(try folder.text(of: "target") == "dear\n")
  }

  @Test(
    "creates a directory and its parents with the same mode",
    arguments: ["0755", "0700", "1777", "2750"])
  func newFolder(mode: String) async throws {
    try await runner.expectConvergence(
      "file",
      ["path": .text(folder("a/b c/")), "state": .text("directory"), "mode": .text(mode)], .create)
    #expect(try folder.mode(of: "a/b c") == Int(mode, radix: 8))
    #expect(try folder.mode(of: "a") == Int(mode, radix: 8))
  }

  @Test("clears a directory's set-ID bits if the mode omits them")
  func clearsSetIDBits() async throws {
    try FileManager.default.createDirectory(
      atPath: folder("d"), withIntermediateDirectories: false,
      attributes: [.posixPermissions: 0o6775])
    try FileManager.default.setAttributes([.posixPermissions: 0o6775], ofItemAtPath: folder("d"))
    try await runner.expectConvergence(
      "file", ["path": .text(folder("d")), "state": .text("directory"), "mode": .integer(0o755)],
      .update)
  }

  @Test("creates a symlink to a directory, and changes its target")
  func links() async throws {
    try FileManager.default.createDirectory(
      atPath: folder("old"), withIntermediateDirectories: false)
    let link: [String: Value] = ["path": .text(folder("link")), "state": .text("link")]
    try await runner.expectConvergence("file", link.merging(["src": .text("old")]) { $1 }, .create)
    try await runner.expectConvergence(
      "file", link.merging(["src": .text("-n it's\nnew")]) { $1 }, .update)
    #expect(try folder.names == ["link", "old"], "no extra entry is created")
    #expect(try FileManager.default.contentsOfDirectory(atPath: folder("old")).isEmpty)
  }

  @Test("deletes a directory without following the symlinks in it")
  func deletesDirectory() async throws {
    try folder.write("dear\n", to: "target")
    try FileManager.default.createDirectory(
      atPath: folder("d/e"), withIntermediateDirectories: true)
    try FileManager.default.createSymbolicLink(
      atPath: folder("d/e/link"), withDestinationPath: folder("target"))
    try await runner.expectConvergence(
      "file", ["path": .text(folder("d")), "state": .text("absent")], .delete)
    #expect(try folder.names == ["target"])
  }

  @Test("writes a kernel parameter, and preserves the rest of the file")
  func sysctlFile() async throws {
    try folder.write(
      "# net.ipv4.ip_forward=9\nvm.swappiness = 10\r\n-net/ipv4/ip_forward=0\nplain words\n"
        + "net.ipv4.ip_forward = 0\nkernel.panic=5", to: "k3s.conf", mode: 0o600)
    try await runner.expectConvergence(
      "sysctl", sysctlArguments("net.ipv4.ip_forward", "1"), .update)
    #expect(
      try folder.text(of: "k3s.conf")
        == "# net.ipv4.ip_forward=9\nvm.swappiness = 10\r\nnet.ipv4.ip_forward=1\nplain words\n"
        + "kernel.panic=5\n")
    #expect(try folder.mode(of: "k3s.conf") == 0o600)
    #expect(try folder.names == ["k3s.conf"])
  }

  @Test(
    "a sysctl task is idempotent for different spellings of parameter names and values",
    arguments: [
      ("net/ipv4/ip_forward", "1"), ("net.ipv4.conf.eth0/1.rp_filter", "2"),
      ("net/ipv4/conf/eth0.1/rp_filter", "2"), ("net.ipv4.ip_local_port_range", "1024 \t 65535"),
      ("kernel.core_pattern", "|/opt/o'x \\n %p=1 & $(id)"),
      // This parameter cannot be read until it is set.
      ("net.ipv6.conf.default.stable_secret", "2001:db8::1"),
    ])
  func sysctlNames(name: String, value: String) async throws {
    try await runner.expectConvergence("sysctl", sysctlArguments(name, value), .create)
  }

  @Test("removes all entries for a kernel parameter, including an entry without a value")
  func sysctlRemoval() async throws {
    try folder.write("kernel.panic = 5\nvm.swappiness=1\nkernel/panic=\n", to: "k3s.conf")
    try await runner.expectConvergence(
      "sysctl", sysctlArguments("kernel.panic", "1").merging(["state": .text("absent")]) { $1 },
      .delete)
    #expect(try folder.text(of: "k3s.conf") == "vm.swappiness=1\n")
  }

  @Test("sets the mode of a directory and its contents through a symlink")
  func recursion() async throws {
    try FileManager.default.createDirectory(atPath: folder("d"), withIntermediateDirectories: false)
    try folder.write("", to: "d/file")
    try FileManager.default.createSymbolicLink(atPath: folder("link"), withDestinationPath: "d")
    try await runner.expectConvergence(
      "file", ["path": .text(folder("link")), "recurse": .bool(true), "mode": .text("go-rx")],
      .update)
    #expect(try [folder.mode(of: "d"), folder.mode(of: "d/file")] == [0o700, 0o600])
  }

  @Test("a sysctl task writes through a symlinked file without replacing the link")
  func sysctlLink() async throws {
    try folder.write("", to: "sysctl.conf")
    try FileManager.default.createSymbolicLink(
      atPath: folder("k3s.conf"), withDestinationPath: "sysctl.conf")
    try await runner.expectConvergence("sysctl", sysctlArguments("kernel.panic", "10"), .create)
    #expect(try folder.text(of: "sysctl.conf") == "kernel.panic=10\n")
    #expect(
      try FileManager.default.destinationOfSymbolicLink(atPath: folder("k3s.conf"))
        == "sysctl.conf")
  }

  @Test("an apt task distinguishes installed packages from unknown package names")
  func packages() async throws {
    let installed = try await runner.plan("apt", ["name": .text("awk")])
    #expect(installed.changes.map(\.reason) == ["already installed"], "\(installed.changes)")
    // Whether apt has marked dash as automatically installed varies between machines.
    let known = try await runner.plan("apt", ["name": .text("dash, awk")])
    #expect(known.changes.flatMap(\.fields).allSatisfy { $0.after == "kept" }, "\(known.changes)")
    let missing = try await runner.plan("apt", ["name": .text("helix-no-such-package")])
    #expect(missing.changes.map(\.action) == [.create], "\(missing.changes)")
  }

  @Test(
    "plans hostname, timezone, swap, modprobe and sysctl tasks from the local machine's facts",
    arguments: [
      ("hostname", ["name": "helix-no-such-host"]), ("timezone", ["name": "Europe/Berlin"]),
      ("mount", ["fstype": "swap", "state": "absent"]), ("modprobe", ["name": "loop"]),
      ("sysctl", ["name": "kernel.ostype", "value": "Linux"]),
    ])
  func readOnlyFacts(module: String, arguments: [String: String]) async throws {
    let plan = try await runner.plan(module, arguments.mapValues { .text($0) })
    #expect(plan.changes.count == 1)
    #expect(plan.changes.first?.usedFacts.count == 1)
  }

  private func sysctlArguments(_ name: String, _ value: String) -> [String: Value] {
    [
      "name": .text(name), "value": .text(value), "sysctl_file": .text(folder("k3s.conf")),
      "sysctl_set": .bool(false), "reload": .bool(false),
    ]
  }
}

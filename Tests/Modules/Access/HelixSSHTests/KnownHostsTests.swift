import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixSSH

@Suite("known_hosts")
struct KnownHostsTests {
  static let path =
    "\(URL(fileURLWithPath: #filePath).deletingLastPathComponent().path)/Fixtures/known_hosts"
  let knownHosts: KnownHosts

  init() throws {
    var known = KnownHosts()
    known.add(try String(contentsOfFile: Self.path, encoding: .utf8), file: "known_hosts")
    self.knownHosts = known
  }

  @Test(
    "finds the entries that match a hostname",
    arguments: zip(
      [
        "alpha.example.com", "ALPHA.example.com", "10.0.0.1", "[alpha.example.com]:2222",
        "x.lab.example.com", "bad.lab.example.com", "node1.example.com", "node12.example.com",
        "tabs.example.com", "odd.example.com", "broken.example.com", "wrongtype.example.com",
        "short.example.com", "alpha.example",
      ],
      [
        [3, 4], [3, 4], [3], [5], [6], [], [7], [], [15], [], [], [], [], [],
      ]))
  func lookUp(name: String, lines: [Int]) {
    #expect(knownHosts.lookUp(for: name, portless: nil).keys.map(\.place.line) == lines)
  }

  @Test("separates @revoked and @cert-authority entries from trusted keys")
  func markers() {
    let old = knownHosts.lookUp(for: "old.example.com", portless: nil)
    #expect(old.keys.isEmpty)
    #expect(old.revoked.map(\.place.line) == [8])
    let ca = knownHosts.lookUp(for: "x.ca.example.com", portless: nil)
    #expect(ca.keys.isEmpty)
    #expect(ca.authorities.map(\.line) == [9])
  }

  @Test(
    "a known_hosts entry without a port also matches the same key on a custom port"
  )
  func entryWithoutPort() throws {
    let answer = knownHosts.lookUp(for: "[alpha.example.com]:22022", portless: "alpha.example.com")
    #expect(answer.keys.isEmpty)
    #expect(answer.keysWithoutPort.map(\.place.line) == [3, 4])
    let check = HostKeyCheck(
      name: "[alpha.example.com]:22022", knownEntries: answer, policy: .strict, file: nil)
    #expect(check.verdict(on: answer.keysWithoutPort[0].key) == .trusted)
    let other = HostKey(blob: [0, 0, 0, 1, 65])
    #expect(
      check.verdict(on: other)
        == .refused(.unknown(other, name: "[alpha.example.com]:22022", file: nil)))
  }

  @Test("prefers the algorithms of known keys and omits weak algorithms")
  func algorithms() throws {
    let answer = knownHosts.lookUp(for: "alpha.example.com", portless: nil)
    var check = HostKeyCheck(
      name: "alpha.example.com", knownEntries: answer, policy: .strict, file: nil)
    let supported = [
      "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ssh-ed25519", "ssh-rsa", "ssh-dss",
    ]
    #expect(
      try check.algorithms(supported: supported).get()
        == ["ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384"])
    check = HostKeyCheck(
      name: "h", knownEntries: .init(keys: [answer.keys[1]]), policy: .strict, file: nil)
    #expect(
      try check.algorithms(supported: supported).get()
        == ["ecdsa-sha2-nistp256", "ssh-ed25519", "ecdsa-sha2-nistp384"])
  }

  @Test(
    "matches the same hashed entries as ssh-keygen -F",
    .enabled(if: SSHServer.isAvailable, "ssh-keygen is not installed"))
  func matchesSSHKeygen() throws {
    let folder = try ScratchFolder()
    // Only names without patterns can be hashed.
    let text = try String(contentsOfFile: Self.path, encoding: .utf8)
    let plain = text.split(separator: "\n").filter { $0.contains("alpha") }.joined(separator: "\n")
    let file = try folder.write(plain + "\n", to: "hashed")
    try runLocally("/usr/bin/ssh-keygen", "-H", "-f", file)
    var hashed = KnownHosts()
    hashed.add(folder.text(of: "hashed"), file: file)
    for name in ["alpha.example.com", "10.0.0.1", "[alpha.example.com]:2222", "beta"] {
      let printed = try runLocally("/usr/bin/ssh-keygen", "-F", name, "-f", file)
      let lines = printed.split(separator: "\n").filter { $0.hasPrefix("# Host") }.compactMap {
        $0.split(separator: " ").last.flatMap { Int($0) }
      }
      #expect(hashed.lookUp(for: name, portless: nil).keys.map(\.place.line) == lines)
    }
  }

  @Test("a pattern with many wildcards is matched quickly")
  func hostilePattern() {
    var known = KnownHosts()
    let line = String(repeating: "*a", count: 200) + "b ssh-ed25519 AAAAC3NzaC1lZDI1NTE5"
    known.add(line, file: "f")
    let name = String(repeating: "a", count: 2000)
    #expect(!ConfigPattern.matches(String(line.prefix(401)), name))
    #expect(known.lookUp(for: name, portless: nil).keys.isEmpty)
    #expect(known.lookUp(for: name + "b", portless: nil).keys.map(\.place.line) == [1])
  }

  @Test("reads the file once for hosts that connect at the same time")
  func readsOnce() async throws {
    let scratch = try ScratchFolder()
    let text = try String(contentsOfFile: Self.path, encoding: .utf8)
    let path = try scratch.write(String(repeating: text, count: 500), to: "known_hosts")
    let watch = inotify_init1(Int32(IN_NONBLOCK | IN_CLOEXEC))
    defer { close(watch) }
    // inotify merges equal events that follow each other, so the closes separate the opens.
    try #require(inotify_add_watch(watch, path, UInt32(IN_OPEN | IN_CLOSE_NOWRITE)) >= 0)
    let files = KnownHostsFiles()
    try await withThrowingTaskGroup(of: KnownHosts.self) { group in
      for _ in 0..<20 { group.addTask { try await files.read([path]) } }
      for try await known in group {
        #expect(known.lookUp(for: "10.0.0.1", portless: nil).keys.count == 500)
      }
    }
    var events = [inotify_event](repeating: inotify_event(), count: 40)
    let size = MemoryLayout<inotify_event>.stride
    #expect(read(watch, &events, size * 40) == size * 2)
    withExtendedLifetime(scratch) {}
  }

  @Test("base64 round-trips, and invalid input is refused")
  func base64() {
    for count in 0..<20 {
      let bytes = (0..<count).map { UInt8(truncatingIfNeeded: $0 * 37 + 200) }
      let text = Data(bytes).base64EncodedString()
      #expect(Base64.encode(bytes) == text)
      #expect(Base64.decode(text) == bytes)
    }
    for text in ["a", "ab=c", "====", "ab c", "abcd\n", "äbcd"] {
      #expect(Base64.decode(text) == nil)
    }
  }
}

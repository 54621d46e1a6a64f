import Foundation
import TestSupport
import Testing

/// The machines that a test works on: Debian systems of their own, made by `Tests/Lab/lab`.
///
/// There are several labs, so that tests can run beside each other. Each test has one to itself, in
/// whatever state the test before left it.
final class Lab {
  static let script = repository.appendingPathComponent("Tests/Lab/lab").path
  /// The k3s version in the cluster.yaml that `Tests/Lab/example` writes.
  static let release = ProcessInfo.processInfo.environment["LAB_K3S_VERSION"] ?? "v1.29.4+k3s1"
  /// Whether the nodes run the official k3s binary, into which no fault can be injected.
  static let isOfficialK3s = ProcessInfo.processInfo.environment["LAB_K3S"] == "official"
  /// A later version of the same minor; conda-forge has only one patch version of Kubernetes 1.29.
  static let patchRelease = isOfficialK3s ? "v1.29.5+k3s1" : "v1.29.4+k3s2"
  static let nextMinor = "v1.30.3+k3s1"
  /// The newest version whose components conda-forge has.
  static let newest = "v1.34.3+k3s1"
  /// The token of all the tests' clusters, a text that stands nowhere else.
  static let token = "canary0f00d5ecre7of-the-labs"
  static let all = repository.appendingPathComponent(".build/lab-test")
  /// As many as scripts/test runs at once; more would starve on two cores.
  private static let count = 3

  /// Nil when there can be a lab on this machine; else why not.
  static let missing: String? = {
    guard ProcessInfo.processInfo.environment["CI"] != "true" else { return nil }
    guard let check = try? run(script, ["check"]), check.status != 0 else { return nil }
    return check.errors.trimmingCharacters(in: .whitespacesAndNewlines)
  }()

  let folder: URL
  /// Labs share one machine's list of names: each copy of the repository has its own.
  let name: String
  /// Locked for as long as a test has this lab.
  private let lock: Int32

  /// Names the cluster that an apply can repair; empty after tests that need machines of their own.
  var cluster: String {
    get { (try? String(contentsOf: folder.appending(path: "cluster"), encoding: .utf8)) ?? "" }
    set { try? Data(newValue.utf8).write(to: folder.appending(path: "cluster")) }
  }

  private init(number: Int, lock: Int32) {
    let hash = repository.path.utf8.reduce(UInt32(5381)) { $0 &* 33 &+ UInt32($1) }
    name = "test-\(String(hash, radix: 36))-\(number)"
    folder = Self.all.appendingPathComponent("\(number)")
    self.lock = lock
  }

  deinit { close(lock) }

  /// Takes a lab that no test has, as soon as there is one, and makes it if it is not there yet.
  static func take() throws -> Lab { try take(from: 1...count, suite: "trixie") }

  /// Takes the one lab whose hosts run Debian 12.
  static func takeDebian12() throws -> Lab { try take(from: 9...9, suite: "bookworm") }

  private static func take(from numbers: ClosedRange<Int>, suite: String) throws -> Lab {
    try FileManager.default.createDirectory(at: all, withIntermediateDirectories: true)
    let lab = firstFree(of: numbers)
    guard !FileManager.default.fileExists(atPath: lab.folder.appending(path: "nodes").path) else {
      return lab
    }
    let up = try lab.lab(
      "up", "--servers", "5", "--agents", "4", "--bare", "--off", "--suite", suite)
    try #require(up.status == 0, "\(up.all)")
    try lab.offer(release)
    return lab
  }

  private static func firstFree(of numbers: ClosedRange<Int>) -> Lab {
    while true {
      for number in numbers {
        if let lab = free(number: number) { return lab }
      }
      Thread.sleep(forTimeInterval: 0.5)
    }
  }

  private static func free(number: Int) -> Lab? {
    let lock = open(all.appending(path: "\(number).lock").path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
      close(lock)
      return nil
    }
    return Lab(number: number, lock: lock)
  }

  /// Calls the lab's script.
  @discardableResult
  func lab(_ command: String, _ arguments: String...) throws -> ProcessResult {
    try run(Self.script, [command] + arguments + ["--dir", folder.path, "--name", name])
  }

  /// Puts a k3s release into the lab's mirror, unless it is there.
  func offer(_ release: String) throws {
    let files = folder.appending(path: "mirror/\(release)/k3s")
    guard !FileManager.default.fileExists(atPath: files.path) else { return }
    let mirror = try run(
      repository.appendingPathComponent("Tests/Lab/mirror").path, [folder.path, release])
    try #require(mirror.status == 0, "\(mirror.all)")
  }

  /// Installs some machines anew, all at once, and switches all others off.
  func install(_ nodes: [String]) throws {
    cluster = ""
    let all = try String(contentsOf: folder.appendingPathComponent("nodes"), encoding: .utf8)
      .split(separator: "\n").compactMap { $0.split(separator: " ").first.map(String.init) }
    let running = try all.map { node in
      let command = nodes.contains(node) ? "wipe" : "kill"
      return try RunningProcess(Self.script, [command, node, "--name", name, "--dir", folder.path])
    }
    for ran in running.map({ $0.finish() }) { try #require(ran.status == 0, "\(ran.all)") }
  }

  /// Runs a shell command as root inside a node.
  func inside(_ node: String, _ command: String) throws -> ProcessResult {
    try run(
      Self.script, ["exec", node, "--name", name, "--dir", folder.path, "--", "sh", "-c", command])
  }

  /// The command line that runs a program where the nodes can be reached.
  func reaching(_ program: String, _ arguments: [String]) -> [String] {
    ["run", "--name", name, "--dir", folder.path, "--", program] + arguments
  }
}

extension Moto {
  /// In a lab, where `copySnapshotsToS3` expects it.
  convenience init(_ lab: Lab) throws {
    try self.init(at: ["10.77.0.1", "5000"]) { program, arguments in
      try RunningProcess(Lab.script, lab.reaching(program, arguments))
    }
  }
}

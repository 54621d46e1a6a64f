import Foundation
import TestSupport
import Testing

/// A set of Debian test machines, created by `Tests/Lab/lab`.
///
/// There are several labs, so that tests can run in parallel. A test has exclusive use of its lab, which is not
/// reset between tests.
final class Lab {
  static let script = repository.appendingPathComponent("Tests/Lab/lab").path
  /// The default k3s version, which `Tests/Lab/example` writes to cluster.yaml.
  static let release = ProcessInfo.processInfo.environment["LAB_K3S_VERSION"] ?? "v1.29.4+k3s1"
  /// Whether the nodes run the official k3s binary, which does not support fault injection.
  static let isOfficialK3s = ProcessInfo.processInfo.environment["LAB_K3S"] == "official"
  /// A newer k3s release with the same minor version.
  ///
  /// For the k3s stand-in, only the suffix differs, because conda-forge has only one patch version of Kubernetes 1.29.
  static let patchRelease = isOfficialK3s ? "v1.29.5+k3s1" : "v1.29.4+k3s2"
  static let nextMinorRelease = "v1.30.3+k3s1"
  /// The newest k3s version whose components are available on conda-forge.
  static let newestRelease = "v1.34.3+k3s1"
  /// The token of all test clusters; the value is unique, so that tests can search for leaks.
  static let token = "canary0f00d5ecre7of-the-labs"
  static let agentToken = "canary0a9e27-of-the-agents"
  static let rootFolder = repository.appendingPathComponent(".build/lab-test")
  /// The number of labs, which is the highest parallelism of scripts/test.
  private static let labCount = 3

  /// The reason why this machine cannot run a lab, or nil if it can.
  static let unavailableReason: String? = {
    guard ProcessInfo.processInfo.environment["CI"] != "true" else { return nil }
    guard let check = try? run(script, ["check"]), check.status != 0 else { return nil }
    return check.errors.trimmingCharacters(in: .whitespacesAndNewlines)
  }()

  let folder: URL
  /// The lab's name, unique on this machine.
  ///
  /// It includes a hash of the repository path, so that different clones use different labs.
  let name: String
  /// The descriptor of the lock file, held while a test uses this lab.
  private let lock: Int32

  /// The fingerprint of the current cluster, or an empty string if the cluster cannot be reused.
  ///
  /// The next test may repair and reuse a cluster with a matching fingerprint.
  var reusableCluster: String {
    get { (try? String(contentsOf: folder.appending(path: "cluster"), encoding: .utf8)) ?? "" }
    set { try? Data(newValue.utf8).write(to: folder.appending(path: "cluster")) }
  }

  private init(number: Int, lock: Int32) {
    let hash = repository.path.utf8.reduce(UInt32(5381)) { $0 &* 33 &+ UInt32($1) }
    name = "test-\(String(hash, radix: 36))-\(number)"
    folder = Self.rootFolder.appendingPathComponent("\(number)")
    self.lock = lock
  }

  deinit { close(lock) }

  /// Waits for a free lab and locks it, creating its machines if necessary.
  static func acquire() throws -> Lab { try acquire(from: 1...labCount, options: []) }

  /// Acquires the only lab whose hosts run Debian 12.
  static func acquireDebian12() throws -> Lab {
    try acquire(from: 9...9, options: ["--suite", "bookworm"])
  }

  /// Acquires the only lab whose hosts are behind NAT, with the machines of Linode on the other side.
  static func acquireBehindNAT() throws -> Lab { try acquire(from: 8...8, options: ["--nat"]) }

  private static func acquire(from numbers: ClosedRange<Int>, options: [String]) throws -> Lab {
    try FileManager.default.createDirectory(at: rootFolder, withIntermediateDirectories: true)
    let lab = waitForFreeLab(of: numbers)
    guard !FileManager.default.fileExists(atPath: lab.folder.appending(path: "nodes").path) else {
      return lab
    }
    let size = ["--servers", "5", "--agents", "4", "--bare", "--off"]
    let up = try run(script, ["up", "--dir", lab.folder.path, "--name", lab.name] + size + options)
    try #require(up.status == 0, "\(up.all)")
    try lab.addToMirror(release)
    return lab
  }

  private static func waitForFreeLab(of numbers: ClosedRange<Int>) -> Lab {
    while true {
      for number in numbers {
        if let lab = tryAcquire(number: number) { return lab }
      }
      Thread.sleep(forTimeInterval: 0.5)
    }
  }

  private static func tryAcquire(number: Int) -> Lab? {
    let lock = open(
      rootFolder.appending(path: "\(number).lock").path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
      close(lock)
      return nil
    }
    return Lab(number: number, lock: lock)
  }

  /// Runs a subcommand of `Tests/Lab/lab` on this lab.
  @discardableResult
  func control(_ command: String, _ arguments: String...) throws -> ProcessResult {
    try run(Self.script, [command] + arguments + ["--dir", folder.path, "--name", name])
  }

  /// Adds a k3s version to the lab's mirror if it is missing.
  func addToMirror(_ release: String) throws {
    let files = folder.appending(path: "mirror/\(release)/k3s")
    guard !FileManager.default.fileExists(atPath: files.path) else { return }
    let mirror = try run(
      repository.appendingPathComponent("Tests/Lab/mirror").path, [folder.path, release])
    try #require(mirror.status == 0, "\(mirror.all)")
  }

  /// Reinstalls the given machines in parallel, and powers off all others.
  func install(_ nodes: [String]) throws {
    reusableCluster = ""
    let all = try String(contentsOf: folder.appendingPathComponent("nodes"), encoding: .utf8)
      .split(separator: "\n").compactMap { $0.split(separator: " ").first.map(String.init) }
    let running = try all.map { node in
      let command = nodes.contains(node) ? "wipe" : "kill"
      return try RunningProcess(Self.script, [command, node, "--name", name, "--dir", folder.path])
    }
    for result in running.map({ $0.finish() }) { try #require(result.status == 0, "\(result.all)") }
  }

  /// Runs a shell command as root inside a node.
  ///
  /// The command is sent on stdin, because it may contain a canary that a `ProcessWatch` searches for.
  func shell(_ node: String, _ command: String) throws -> ProcessResult {
    try run(
      Self.script,
      ["exec", node, "--name", name, "--dir", folder.path, "--", "sh", "-c", #"eval "$(cat)""#],
      input: command)
  }

  /// Returns the arguments that make `script` run a program in the lab's network.
  func runArguments(_ program: String, _ arguments: [String]) -> [String] {
    ["run", "--name", name, "--dir", folder.path, "--", program] + arguments
  }
}

extension Moto {
  /// Starts moto in the lab's network, at the address that `copySnapshotsToS3` configures.
  convenience init(_ lab: Lab) throws {
    try self.init(at: ["10.77.0.1", "5000"]) { program, arguments in
      try RunningProcess(Lab.script, lab.runArguments(program, arguments))
    }
  }
}

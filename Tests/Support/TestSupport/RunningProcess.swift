package import Foundation

/// The exit status and output of a process.
package struct ProcessResult: Sendable {
  /// The exit status; 128 + n if signal n terminated the process.
  package let status: Int32
  package let output: String
  package let errors: String

  /// The exit status, stdout and stderr, for failure messages.
  package var all: String { "exit \(status)\n\(output)\n\(errors)" }
}

/// A program could not be started.
package struct ProcessStartError: Error {
  package let program: String
  package let code: Int32
}

/// A child process whose output is redirected to files, so that it never blocks on a full pipe.
///
/// Foundation's `Process` is unsuitable: the child inherits the blocked signals of the test thread, and a shell
/// with SIGCHLD blocked hangs.
package final class RunningProcess {
  package let pid: pid_t
  private let folder: URL
  private var status: Int32?

  package init(
    _ program: String, _ arguments: [String], in workingFolder: URL? = nil, input: String = "",
    environment: [String: String] = ProcessInfo.processInfo.environment
  ) throws {
    folder = FileManager.default.temporaryDirectory
      .appendingPathComponent("helix-running-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    try Data(input.utf8).write(to: folder.appendingPathComponent("input"))
    // Change the directory in a shell, because posix_spawn has no portable way to do so. `exec` preserves the PID.
    let changeDirectory =
      workingFolder.map { ["/bin/sh", "-c", #"cd "$0" && exec "$@""#, $0.path] } ?? []
    do {
      pid = try Self.spawn(
        changeDirectory + [program] + arguments, environment: environment, streams: folder)
    } catch {
      try? FileManager.default.removeItem(at: folder)
      throw error
    }
  }

  package var isRunning: Bool {
    reap(WNOHANG)
    return status == nil
  }

  /// Waits for the process to exit and returns its result.
  package func finish() -> ProcessResult {
    reap(0)
    defer { try? FileManager.default.removeItem(at: folder) }
    return ProcessResult(status: status ?? -1, output: read("output"), errors: read("errors"))
  }

  /// Sends a signal to the process and all its descendants, children first.
  package func signal(_ signal: Int32) { Self.signal(pid, signal) }

  private static func signal(_ pid: pid_t, _ number: Int32) {
    let path = "/proc/\(pid)/task/\(pid)/children"
    let children = (try? String(contentsOfFile: path, encoding: .utf8)) ?? ""
    for child in children.split(separator: " ").compactMap({ pid_t($0) }) {
      signal(child, number)
    }
    kill(pid, number)
  }

  private func reap(_ options: Int32) {
    guard status == nil else { return }
    var raw: Int32 = 0
    guard waitpid(pid, &raw, options) == pid else { return }
    let signal = raw & 0x7f
    status = signal == 0 ? (raw >> 8) & 0xff : 128 + signal
  }

  private func read(_ name: String) -> String {
    let data = FileManager.default.contents(atPath: folder.appendingPathComponent(name).path)
    return String(decoding: data ?? Data(), as: UTF8.self)
  }

  private static func spawn(
    _ arguments: [String], environment: [String: String], streams: URL
  ) throws -> pid_t {
    var actions = posix_spawn_file_actions_t()
    posix_spawn_file_actions_init(&actions)
    defer { posix_spawn_file_actions_destroy(&actions) }
    let input = streams.appendingPathComponent("input").path
    posix_spawn_file_actions_addopen(&actions, 0, input, O_RDONLY, 0)
    for (number, name) in [(Int32(1), "output"), (2, "errors")] {
      let path = streams.appendingPathComponent(name).path
      posix_spawn_file_actions_addopen(&actions, number, path, O_WRONLY | O_CREAT, 0o600)
    }
    // Close inherited descriptors, or the child would keep the sockets of other tests open.
    for descriptor in openDescriptors() where descriptor > 2 {
      posix_spawn_file_actions_addclose(&actions, descriptor)
    }
    var attributes = attributesWithUnblockedSignals()
    defer { posix_spawnattr_destroy(&attributes) }
    let argv = arguments.map { strdup($0) } + [nil]
    let envp = environment.map { strdup("\($0.key)=\($0.value)") } + [nil]
    defer { (argv + envp).forEach { free($0) } }
    var pid: pid_t = 0
    let code = posix_spawnp(&pid, arguments[0], &actions, &attributes, argv, envp)
    guard code == 0 else { throw ProcessStartError(program: arguments[0], code: code) }
    return pid
  }

  private static func openDescriptors() -> [Int32] {
    let names = try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd")
    return (names ?? []).compactMap { Int32($0) }
  }

  private static func attributesWithUnblockedSignals() -> posix_spawnattr_t {
    var attributes = posix_spawnattr_t()
    posix_spawnattr_init(&attributes)
    var none = sigset_t()
    sigemptyset(&none)
    posix_spawnattr_setsigmask(&attributes, &none)
    posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK))
    return attributes
  }
}

/// Runs a program to completion; a name without a slash is looked up in PATH.
package func run(
  _ program: String, _ arguments: [String], in folder: URL? = nil, input: String = "",
  environment: [String: String] = ProcessInfo.processInfo.environment
) throws -> ProcessResult {
  try RunningProcess(program, arguments, in: folder, input: input, environment: environment)
    .finish()
}

/// Runs a script from a temporary file; `shell` may include arguments, as in `busybox sh -n`.
package func run(
  script: String, in shell: String = "sh",
  environment: [String: String] = ProcessInfo.processInfo.environment
) throws -> ProcessResult {
  let file = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
  try Data(script.utf8).write(to: file)
  defer { try? FileManager.default.removeItem(at: file) }
  let words = shell.split(separator: " ").map(String.init)
  return try run(words[0], words.dropFirst() + [file.path], environment: environment)
}

/// Returns the shell's syntax errors with the affected scripts; empty if all scripts are valid.
package func syntaxErrors(_ scripts: [String], by shell: String = "sh") throws -> String {
  let folder = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
  try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
  defer { try? FileManager.default.removeItem(at: folder) }
  for (number, script) in Set(scripts).enumerated() {
    try Data(script.utf8).write(to: folder.appending(path: "\(number)"))
  }
  let check = "for file in *; do \(shell) -n \"$file\" || cat \"$file\"; done 2>&1"
  return try run("sh", ["-c", check], in: folder).output
}

/// Returns the path of an executable from the same build as the tests.
package func builtProgram(_ name: String) -> String {
  URL(filePath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()
    .appending(path: name).path
}

/// The program under test.
package let helixInfra = builtProgram("helix-infra")

/// The start of a command that gives a program its own /var/lib, where an apply records its changes to this machine.
///
/// Only root can write there, so the prefix does nothing for other users.
package let withPrivateHostState: [String] =
  geteuid() == 0
  ? [
    "/usr/bin/unshare", "--mount", "/bin/sh", "-c", #"mount -t tmpfs none /var/lib && exec "$@""#,
    "sh",
  ]
  : ["/usr/bin/env"]

/// The root directory of the repository.
package let repository = URL(fileURLWithPath: #filePath)
  .deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
  .deletingLastPathComponent()

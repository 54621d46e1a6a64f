import Glibc
import HelixModel
package import HelixPlan

extension RunIdentity {
  /// Returns a new identity for this process, which is running `command`.
  package static func current(_ command: String) -> RunIdentity {
    let now: Int64 = SystemClock().wallTime
    let time: String = UTCTimestamp.compactText(milliseconds: now)
    return RunIdentity(
      id: "\(time)-\(getpid())-\(randomNonce().prefix(6))", user: sanitizedLine(userName()),
      host: sanitizedLine(hostName()), pid: Int(getpid()), command: sanitizedLine(command),
      started: UTCTimestamp.text(milliseconds: now),
      process: LocalProcess.signature(of: getpid()) ?? "")
  }
}

/// Checks whether a process on this machine has exited.
enum LocalProcess {
  static var bootID: String? { firstLine(of: HostPaths.bootID) }

  /// Returns the boot ID, PID namespace and start time of a running process; nil if any is unavailable.
  static func signature(of pid: pid_t) -> String? {
    guard let boot = bootID, let pidNamespace,
      let startTime = startTime(of: pid)
    else {
      return nil
    }
    return "\(boot) \(pidNamespace) \(startTime)"
  }

  /// Returns whether the process with this PID and signature is known to have exited.
  ///
  /// Returns false for a process from another machine, boot or container, whose state cannot be checked.
  static func hasExited(_ pid: Int, signature: String) -> Bool {
    let fields = signature.split(separator: " ").map(String.init)
    guard fields.count == 3, let pid = pid_t(exactly: pid), pid > 0,
      fields[0] == bootID, fields[1] == pidNamespace
    else { return false }
    if kill(pid, 0) != 0, errno == ESRCH { return true }
    guard let startTime = startTime(of: pid) else { return false }
    return startTime != fields[2]
  }

  /// The PID namespace of this process.
  ///
  /// It distinguishes containers, which share the machine's boot ID but have separate PIDs.
  private static var pidNamespace: String? {
    var text = [UInt8](repeating: 0, count: 128)
    let count = readlink("/proc/self/ns/pid", &text, text.count)
    return count > 0 ? String(decoding: text.prefix(count), as: UTF8.self) : nil
  }

  /// Returns the start time of a process, from field 22 of `/proc/PID/stat`.
  ///
  /// Parsing starts at the last parenthesis, because the name in field 2 may contain any character.
  private static func startTime(of pid: pid_t) -> String? {
    guard let line = firstLine(of: "/proc/\(pid)/stat"), let name = line.lastIndex(of: ")") else {
      return nil
    }
    let fields = line[name...].split(separator: " ")
    return fields.count > 20 ? String(fields[20]) : nil
  }

  private static func firstLine(of path: String) -> String? {
    guard let bytes = try? contents(of: path), !bytes.isEmpty else { return nil }
    return String(decoding: bytes.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
  }
}

/// Returns the host name of this machine.
func hostName() -> String {
  var name = [CChar](repeating: 0, count: 256)
  guard gethostname(&name, name.count - 1) == 0 else { return "unknown" }
  return name.withUnsafeBytes {
    String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
  }
}

/// Returns the name of the current user, or of the invoking user under sudo.
private func userName() -> String {
  if let name = getenv("SUDO_USER").map({ String(cString: $0) }), !name.isEmpty { return name }
  if let entry = getpwuid(getuid()), let name = entry.pointee.pw_name {
    return String(cString: name)
  }
  return "user \(getuid())"
}

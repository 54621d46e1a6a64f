import Foundation

/// A snapshot of this process's resource usage.
struct ResourceUsage: Sendable {
  var descriptors = 0
  var threads = 0
  /// Memory in use, in bytes.
  var residentBytes = 0

  static var now: ResourceUsage {
    let files = FileManager.default
    let pages = (try? String(contentsOfFile: "/proc/self/statm", encoding: .utf8)) ?? ""
    return ResourceUsage(
      descriptors: (try? files.contentsOfDirectory(atPath: "/proc/self/fd").count) ?? 0,
      threads: (try? files.contentsOfDirectory(atPath: "/proc/self/task").count) ?? 0,
      residentBytes: (pages.split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0)
        * Int(sysconf(Int32(_SC_PAGESIZE))))
  }

  /// The peak resident memory of this process, in bytes.
  static var peakResidentBytes: Int {
    let status = (try? String(contentsOfFile: "/proc/self/status", encoding: .utf8)) ?? ""
    let line = status.split(separator: "\n").first { $0.hasPrefix("VmHWM:") }
    return (line?.split(separator: " ").compactMap { Int($0) }.first ?? 0) * 1024
  }
}

import Foundation

/// Measures the peak memory growth during an operation, in bytes.
package protocol GrowthMeter {
  func growth(_ work: () -> Void) -> Int
}

/// Reads peak memory use from /proc.
///
/// The measurement is process-wide, so other threads must be idle.
package struct MemoryMeter: GrowthMeter {
  private typealias Trim = @convention(c) (Int) -> Int32

  /// glibc's `malloc_trim`, which releases free memory so that each input is measured independently.
  private let mallocTrim: Trim? = dlsym(UnsafeMutableRawPointer(bitPattern: 0), "malloc_trim")
    .map { unsafeBitCast($0, to: Trim.self) }

  package init() {}

  package func growth(_ work: () -> Void) -> Int {
    _ = mallocTrim?(0)
    // Writing 5 resets the peak to the current usage; see proc(5).
    if let file = FileHandle(forWritingAtPath: "/proc/self/clear_refs") {
      file.write(Data("5".utf8))
    }
    let before = peakMemoryBytes()
    work()
    return max(0, peakMemoryBytes() - before)
  }

  /// Whether memory growth can be measured on this system.
  ///
  /// Without measurements, excessive memory use would go undetected.
  package var isSupported: Bool {
    let size = 64 << 20
    return growth {
      let memory = UnsafeMutableRawBufferPointer.allocate(byteCount: size, alignment: 16)
      for page in stride(from: 0, to: size, by: 4096) { memory[page] = UInt8.random(in: 1...9) }
      memory.deallocate()
    } > size / 2
  }

  private func peakMemoryBytes() -> Int {
    let status = (try? String(contentsOfFile: "/proc/self/status", encoding: .utf8)) ?? ""
    let line = status.split(separator: "\n").first { $0.hasPrefix("VmHWM:") }
    let number = line?.split(whereSeparator: { !$0.isNumber }).first.flatMap { Int($0) }
    return (number ?? 0) * 1024
  }
}

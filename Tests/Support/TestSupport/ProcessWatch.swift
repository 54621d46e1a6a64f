import Foundation

/// Repeatedly searches the arguments and environments of all local processes for the given strings.
///
/// Processes on lab nodes are included.
package final class ProcessWatch: @unchecked Sendable {
  // Only the scanning thread writes `matches` and `scanCount`. Callers read them after that thread has exited.
  package private(set) var matches: [String] = []
  package private(set) var scanCount = 0
  private let stopSignal = NSLock()
  private let threadExited = DispatchSemaphore(value: 0)

  package init(for canaries: [String]) {
    stopSignal.lock()
    Thread {
      while !self.stopSignal.try() {
        self.scan(for: canaries)
        self.scanCount += 1
        Thread.sleep(forTimeInterval: 0.05)
      }
      self.threadExited.signal()
    }.start()
  }

  package func end() {
    stopSignal.unlock()
    threadExited.wait()
  }

  /// Scans all processes once.
  ///
  /// This uses system calls directly, because Foundation is too slow to catch most processes before they exit.
  private func scan(for canaries: [String]) {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
    withUnsafeTemporaryAllocation(byteCount: 4 << 20, alignment: 1) { buffer in
      guard let start = buffer.baseAddress else { return }
      for name in names where Int(name) != nil {
        for part in ["cmdline", "environ"] {
          let file = open("/proc/\(name)/\(part)", O_RDONLY | O_CLOEXEC)
          guard file >= 0 else { continue }
          let count = max(0, read(file, start, buffer.count - 1))
          close(file)
          // Each argument or variable is NUL-terminated.
          buffer[count] = 0
          var offset = 0
          while offset < count {
            let word = (start + offset).assumingMemoryBound(to: CChar.self)
            if canaries.contains(where: { strstr(word, $0) != nil }) {
              matches.append(String(decoding: buffer[..<count], as: UTF8.self))
              break
            }
            offset += strlen(word) + 1
          }
        }
      }
    }
  }
}

import TestSupport
import Testing

@testable import HelixSSH

@Suite("connection limiter")
struct ConnectionLimiterTests {
  @Test(
    "admits all connections without exceeding the per-address or total limit",
    arguments: [(3, 100), (100, 3), (2, 3)])
  func limits(atAddress: Int, total: Int) async {
    let limiter = ConnectionLimiter(limit: atAddress, total: total, handshakeTimeout: .seconds(600))
    let counts = Lock((now: [String: Int](), peak: 0, totalPeak: 0, all: 0))
    await withTaskGroup(of: Void.self) { group in
      for number in 0..<40 {
        let address = number.isMultiple(of: 2) ? "a" : "b"
        group.addTask {
          let permit = await limiter.acquirePermit(address)
          counts.withLock { counts in
            counts.now[address, default: 0] += 1
            counts.all += 1
            counts.peak = max(counts.peak, counts.now[address, default: 0])
            counts.totalPeak = max(counts.totalPeak, counts.now.values.reduce(0, +))
          }
          await Task.yield()
          counts.withLock { $0.now[address, default: 0] -= 1 }
          await limiter.releasePermit(permit)
        }
      }
    }
    #expect(counts.withLock { $0.peak } <= atAddress)
    #expect(counts.withLock { $0.totalPeak } <= total)
    #expect(counts.withLock { $0.all } == 40)
  }

  @Test(
    "reaching the connection limit for one address does not delay connections to other addresses")
  func otherAddress() async {
    let limiter = ConnectionLimiter(limit: 1)
    let first = await limiter.acquirePermit("a")
    #expect(await admits("b", limiter))
    await limiter.releasePermit(first)
    #expect(await admits("a", limiter))
  }

  @Test("stalled handshakes do not block later connections")
  func stalledHandshakes() async {
    let limiter = ConnectionLimiter(limit: 10, total: 2, handshakeTimeout: .milliseconds(50))
    _ = await limiter.acquirePermit("silent-1")
    _ = await limiter.acquirePermit("silent-2")
    #expect(await admits("good", limiter))
  }

  /// Returns whether the limiter issues a permit.
  ///
  /// The request runs in a separate task, because waiting for a permit cannot be cancelled.
  private func admits(_ address: String, _ limiter: ConnectionLimiter) async -> Bool {
    let hasEntered = Lock(false)
    Task {
      _ = await limiter.acquirePermit(address)
      hasEntered.withLock { $0 = true }
    }
    return await eventually { hasEntered.withLock { $0 } }
  }
}

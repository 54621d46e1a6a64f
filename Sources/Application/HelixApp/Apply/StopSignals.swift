import Dispatch
internal import Glibc
import HelixModel
package import HelixRun
internal import Synchronization

/// Converts SIGINT, SIGHUP and SIGTERM into a stop request until `end()` is called.
package final class StopSignals {
  private let signalNumbers: [Int32]
  private let sources: [any DispatchSourceSignal]
  private let target: Target

  /// The signal handlers removed by `end()`, saved so that the next instance can reinstall them.
  ///
  /// A failover creates one instance per phase. On Linux, libdispatch installs its handler only the first time the
  /// process creates a source for a signal (src/event/event_epoll.c, `_dispatch_muxnote_create`).
  private static let removedHandlers = Mutex<[Int32: sigaction]>([:])
  private static let isInstalled: Mutex<Bool> = Mutex(false)

  /// Whether the signal handlers are installed.
  ///
  /// While the handlers are installed, SIGINT, SIGHUP and SIGTERM do not terminate the process.
  package static var areHandlersInstalled: Bool { isInstalled.withLock { $0 } }

  /// The stop request that currently receives signals.
  private final class Target: Sendable {
    private let stop: Mutex<StopRequest>

    init(_ stop: StopRequest) { self.stop = Mutex(stop) }
    func forward(to stop: StopRequest) { self.stop.withLock { $0 = stop } }
    func request() { stop.withLock { $0 }.request() }
  }

  package init(_ stop: StopRequest) {
    // Ignore SIGPIPE permanently, so that the run completes even if its output pipe is closed.
    signal(SIGPIPE, SIG_IGN)
    // Keep ignoring SIGHUP under nohup, so that the run survives when the terminal closes.
    let ignoresHangUp =
      unsafeBitCast(signal(SIGHUP, SIG_IGN), to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
    signalNumbers = [SIGINT, SIGTERM] + (ignoresHangUp ? [] : [SIGHUP])
    let target = Target(stop)
    self.target = target
    sources = signalNumbers.map { number in
      if var handler = Self.removedHandlers.withLock({ $0[number] }) {
        sigaction(number, &handler, nil)
      } else {
        signal(number, SIG_IGN)
      }
      let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
      source.setEventHandler { target.request() }
      source.resume()
      return source
    }
    Self.isInstalled.withLock { $0 = true }
  }

  /// Forwards all later signals to `stop`.
  func forward(to stop: StopRequest) { target.forward(to: stop) }

  /// Restores the default signal handlers.
  package func end() {
    Self.isInstalled.withLock { $0 = false }
    for source in sources { source.cancel() }
    for number in signalNumbers {
      var handler = sigaction()
      sigaction(number, nil, &handler)
      Self.removedHandlers.withLock { [handler] in $0[number] = handler }
      signal(number, SIG_DFL)
    }
  }
}

/// Runs `work`, and cancels it if a stop is requested.
///
/// `work` may still return a result after cancellation. The caller must handle that result.
package func runUnlessStopped<Value: Sendable>(
  _ stop: StopRequest, _ work: @escaping @Sendable () async throws -> Value
) async throws -> Value {
  let working = Task(executorPreference: WorkThreads.shared) { try await work() }
  let watching = Task {
    await stop.waitForRequest()
    if stop.isRequested { working.cancel() }
  }
  defer { watching.cancel() }
  do {
    return try await working.value
  } catch is CancellationError {
    throw Failure(.interrupted)
  }
}

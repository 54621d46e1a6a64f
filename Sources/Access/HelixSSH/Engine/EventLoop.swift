private import CLibSSH2
import Glibc
import Synchronization

/// A thread that runs actor jobs, descriptor event handlers and timers.
///
/// The thread never exits, because an executor must outlive its actors. A process needs only a few loops.
// @unchecked: 'shared' is protected by a lock. 'watchers' and 'scratchBuffer' are used only on the loop's thread, which
// checkIsolated() verifies. 'thread' is written during init, before any job runs.
final class EventLoop: SerialExecutor, @unchecked Sendable {
  /// The events that epoll reported for a descriptor.
  struct Readiness: OptionSet, Sendable {
    let rawValue: UInt8
    static let readable = Readiness(rawValue: 1)
    static let writable = Readiness(rawValue: 2)
    static let hangup = Readiness(rawValue: 4)
  }

  /// The ID of a descriptor's registration with the loop.
  ///
  /// IDs are never reused, so a late event for a closed descriptor is ignored.
  struct WatchID: Hashable, Sendable {
    fileprivate let number: UInt64
  }

  fileprivate struct SharedState {
    var jobs: [UnownedJob] = []
    var callbacks: [@Sendable () -> Void] = []
    var timers = Timers()
    var nextTimerID = 0
    /// Whether the thread is blocked in `epoll_wait`, or is about to block.
    var sleeping = false
  }

  /// A buffer for synchronous reads; use it only on the loop's thread.
  let scratchBuffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 64 * 1024, alignment: 16)

  private let epollDescriptor: Int32
  private let wakeDescriptor: Int32
  private let shared = Mutex(SharedState())
  private var watchers: [UInt64: @Sendable (Readiness) -> Void] = [:]
  private var nextWatchID: UInt64 = 1
  private var thread = pthread_t()

  private init() {
    epollDescriptor = epoll_create1(Int32(EPOLL_CLOEXEC))
    wakeDescriptor = eventfd(0, Int32(EFD_NONBLOCK | EFD_CLOEXEC))
    precondition(
      epollDescriptor >= 0 && wakeDescriptor >= 0,
      "the system has no descriptor left for an event loop")
    var event = epoll_event(events: EPOLLIN.rawValue, data: epoll_data(u64: 0))
    epoll_ctl(epollDescriptor, EPOLL_CTL_ADD, wakeDescriptor, &event)
    start()
  }

  private func start() {
    // The main thread handles signals, so the loop's thread starts with all signals blocked.
    var all = sigset_t()
    var before = sigset_t()
    sigfillset(&all)
    pthread_sigmask(SIG_SETMASK, &all, &before)
    let me = Unmanaged.passRetained(self).toOpaque()
    let failure = pthread_create(
      &thread, nil,
      { context in
        guard let context else { return nil }
        Unmanaged<EventLoop>.fromOpaque(context).takeUnretainedValue().run()
      }, me)
    pthread_sigmask(SIG_SETMASK, &before, nil)
    precondition(failure == 0, "the system has no thread left for an event loop")
  }
}

// MARK: - Executor

extension EventLoop {
  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    let wake = shared.withLock { shared in
      shared.jobs.append(job)
      return shared.clearSleeping()
    }
    if wake { wakeThread() }
  }

  func checkIsolated() {
    precondition(isCurrentThread, "called away from the event loop's own thread")
  }

  /// Runs a callback on the loop's thread.
  func execute(_ callback: @escaping @Sendable () -> Void) {
    let wake = shared.withLock { shared in
      shared.callbacks.append(callback)
      return shared.clearSleeping()
    }
    if wake { wakeThread() }
  }

  /// Runs a callback on the loop's thread after a delay, unless the timer is cancelled.
  func schedule(
    after delay: Duration, _ callback: @escaping @Sendable () -> Void
  ) -> Timers.ID {
    let due = ContinuousClock.now + delay
    let (id, wake) = shared.withLock { shared in
      shared.nextTimerID += 1
      let id = shared.timers.add(number: shared.nextTimerID, at: due, callback)
      return (id, shared.clearSleeping())
    }
    if wake { wakeThread() }
    return id
  }

  func cancel(_ timer: Timers.ID) {
    shared.withLock { $0.timers.cancel(timer) }
  }

  private var isCurrentThread: Bool { pthread_equal(pthread_self(), thread) != 0 }

  private func wakeThread() {
    var one: UInt64 = 1
    _ = Glibc.write(wakeDescriptor, &one, MemoryLayout<UInt64>.size)
  }
}

extension EventLoop.SharedState {
  /// Clears `sleeping` and returns its old value, so that only the first caller wakes the thread.
  mutating func clearSleeping() -> Bool {
    defer { sleeping = false }
    return sleeping
  }
}

// MARK: - Descriptors

extension EventLoop {
  /// Registers a handler for a descriptor's readiness events; must be called on the loop's thread.
  ///
  /// Events are edge-triggered, so the owner must read and write until EAGAIN.
  func watch(
    _ descriptor: Int32, _ handler: @escaping @Sendable (Readiness) -> Void
  ) -> WatchID? {
    checkIsolated()
    let number = nextWatchID
    nextWatchID += 1
    let interest = EPOLLIN.rawValue | EPOLLOUT.rawValue | EPOLLRDHUP.rawValue | EPOLLET.rawValue
    var event = epoll_event(events: interest, data: epoll_data(u64: number))
    guard epoll_ctl(epollDescriptor, EPOLL_CTL_ADD, descriptor, &event) == 0 else { return nil }
    watchers[number] = handler
    return WatchID(number: number)
  }

  /// Stops watching a descriptor.
  ///
  /// Call this method on the loop's thread before closing the descriptor.
  func unwatch(_ descriptor: Int32, _ id: WatchID) {
    checkIsolated()
    watchers[id.number] = nil
    epoll_ctl(epollDescriptor, EPOLL_CTL_DEL, descriptor, nil)
  }
}

// MARK: - Run loop

extension EventLoop {
  private func run() -> Never {
    let capacity = 128
    let events = UnsafeMutablePointer<epoll_event>.allocate(capacity: capacity)
    while true {
      runQueuedWork()
      let count = epoll_wait(
        epollDescriptor, events, Int32(capacity), milliseconds(until: nextDeadline()))
      shared.withLock { $0.sleeping = false }
      for index in 0..<max(0, Int(count)) { dispatch(events[index]) }
    }
  }

  /// Runs the queued jobs, callbacks and expired timers.
  ///
  /// Work added during this call runs after the next poll, so that it cannot starve I/O.
  private func runQueuedWork() {
    let now = ContinuousClock.now
    let (jobs, callbacks, due) = shared.withLock { shared in
      let taken = (shared.jobs, shared.callbacks, shared.timers.takeDueCallbacks(at: now))
      shared.jobs = []
      shared.callbacks = []
      return taken
    }
    for callback in callbacks { callback() }
    for callback in due { callback() }
    let me = asUnownedSerialExecutor()
    for job in jobs { job.runSynchronously(on: me) }
  }

  /// Returns the next timer's deadline, `.some(nil)` if there is no timer, or nil if work is already queued.
  private func nextDeadline() -> ContinuousClock.Instant?? {
    shared.withLock { shared in
      guard shared.jobs.isEmpty, shared.callbacks.isEmpty else { return nil }
      shared.sleeping = true
      return .some(shared.timers.nextDeadline)
    }
  }

  private func milliseconds(until next: ContinuousClock.Instant??) -> Int32 {
    guard let due = next else { return 0 }
    guard let due else { return -1 }
    let left = due - .now
    guard left > .zero else { return 0 }
    let (seconds, attoseconds) = left.components
    return Int32(clamping: min(seconds, 86_400) * 1000 + attoseconds / 1_000_000_000_000_000 + 1)
  }

  private func dispatch(_ event: epoll_event) {
    guard event.data.u64 != 0 else {
      var count: UInt64 = 0
      _ = Glibc.read(wakeDescriptor, &count, MemoryLayout<UInt64>.size)
      return
    }
    var readiness: Readiness = []
    let bits = event.events
    if bits & EPOLLIN.rawValue != 0 { readiness.insert(.readable) }
    if bits & EPOLLOUT.rawValue != 0 { readiness.insert(.writable) }
    if bits & (EPOLLRDHUP.rawValue | EPOLLHUP.rawValue | EPOLLERR.rawValue) != 0 {
      readiness.insert(.hangup)
    }
    watchers[event.data.u64]?(readiness)
  }
}

// MARK: - Shared loops

extension EventLoop {
  /// The shared event loops.
  ///
  /// Handshakes are CPU-bound, so there is one loop per core, up to four.
  private static let sharedLoops: [EventLoop] = {
    raiseOpenFileLimit()
    helix_share_heap()
    let cores = sysconf(Int32(_SC_NPROCESSORS_ONLN))
    return (0..<min(4, max(1, cores))).map { _ in EventLoop() }
  }()

  /// Raises the open file limit.
  ///
  /// Each host needs one or two descriptors, and the default limit is only about 1,000.
  private static func raiseOpenFileLimit() {
    var limit = rlimit()
    guard getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 else { return }
    limit.rlim_cur = max(limit.rlim_cur, min(limit.rlim_max, 65_536))
    setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
  }

  private static let counter = Mutex(0)

  /// Returns the next loop in round-robin order, to distribute sessions evenly.
  static func next() -> EventLoop {
    let counter = counter.withLock { counter in
      counter &+= 1
      return counter
    }
    return sharedLoops[abs(counter % sharedLoops.count)]
  }
}

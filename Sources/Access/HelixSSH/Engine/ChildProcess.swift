private import CLibSSH2
import Glibc
import HelixSystem
import Synchronization

/// A child process whose exit is observed on an event loop, without blocking a thread.
///
/// The process runs in its own session, so it has no terminal and does not receive Ctrl-C. The caller must
/// terminate the process; the loop reaps it.
final class ChildProcess: Sendable {
  /// The grace period between SIGTERM and SIGKILL.
  private static let terminationTimeout = Duration.seconds(2)

  private struct State {
    /// The exit status, or nil until the process is reaped.
    ///
    /// While the status is nil, the PID cannot be reused.
    var status: Int?
    var isTerminating = false
    var watch: EventLoop.WatchID?
    var waiters: [@Sendable (Int) -> Void] = []
  }

  let id: Int32
  private let loop: EventLoop
  private let mayDaemonize: Bool
  private let standardError: StandardErrorReader
  private let state = Mutex(State())

  /// Starts a program, captures its stderr, and closes `input` and `output` in this process.
  ///
  /// `onStandardError` is called on the loop's thread whenever stderr has new data. The program is looked up in
  /// `PATH`; the environment is a list of `NAME=value`.
  ///
  /// When the program exits, its process group is killed. If `mayDaemonize` is set, the group is killed only on
  /// failure.
  ///
  /// - Throws: `cannotStart`, with the system's reason.
  init(
    _ arguments: [String], environment: [String], input: Int32, output: Int32, loop: EventLoop,
    mayDaemonize: Bool = false, onStandardError: @escaping @Sendable () -> Void = {}
  ) throws(SSHError) {
    defer { for descriptor in [input, output] { close(descriptor) } }
    do throws(SystemError) {
      let errors = try LocalPipe()
      defer { close(errors.write) }
      do throws(SystemError) {
        let start = ProcessLauncher(
          program: arguments[0], arguments: arguments, environment: environment,
          streams: [input, output, errors.write].map { .descriptor($0) }, hasOwnSession: true)
        id = try start.run()
      } catch {
        close(errors.read)
        throw error
      }
      standardError = StandardErrorReader(errors.read, onStandardError)
    } catch {
      throw .cannotStart(program: arguments[0], reason: error.reason)
    }
    self.loop = loop
    self.mayDaemonize = mayDaemonize
    loop.execute { self.watchForExit() }
  }

  /// Starts a shell command with stdin and stdout connected to a socket, as ssh does for `ProxyCommand`.
  ///
  /// The caller owns the returned non-blocking socket.
  static func startWithSocket(
    _ command: String, loop: EventLoop
  ) throws(SSHError) -> (descriptor: Int32, child: ChildProcess) {
    var ends: [Int32] = [-1, -1]
    let type = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
    guard socketpair(AF_UNIX, type, 0, &ends) == 0 else {
      throw .cannotStart(program: command, reason: SystemError.current.reason)
    }
    let (ours, theirs) = (ends[0], ends[1])
    _ = fcntl(ours, F_SETFL, O_NONBLOCK)
    do throws(SSHError) {
      let child = try ChildProcess(
        [userShell, "-c", "exec \(command)"], environment: currentEnvironment(), input: theirs,
        output: dup(theirs), loop: loop)
      return (ours, child)
    } catch {
      close(ours)
      throw error
    }
  }

  private static var userShell: String {
    guard let shell = getenv("SHELL"), shell.pointee == UInt8(ascii: "/") else { return "/bin/sh" }
    return String(cString: shell)
  }

  /// Returns this process's environment as `NAME=value` strings.
  static func currentEnvironment() -> [String] {
    var lines: [String] = []
    var next = environ
    while let line = next.pointee {
      lines.append(String(cString: line))
      next += 1
    }
    return lines
  }
}

// MARK: - Output and termination

extension ChildProcess {
  /// The last sanitized lines of stderr, for error messages.
  var standardErrorTail: [String] { standardError.lines.suffix(8) }

  /// All buffered lines of stderr, for parsing.
  var standardErrorLines: [String] { standardError.lines }

  /// Calls `callback` on the loop's thread when the process exits.
  ///
  /// The argument is the exit status, or 128 plus the signal number if a signal killed the process.
  func onExit(_ callback: @escaping @Sendable (Int) -> Void) {
    let status = state.withLock { state in
      if state.status == nil { state.waiters.append(callback) }
      return state.status
    }
    if let status { loop.execute { callback(status) } }
  }

  /// Waits for the process to exit and returns its status, or nil on timeout.
  func waitForExit(within limit: Duration) async -> Int? {
    let answer = Promise<Int?>()
    onExit { answer.settle(.success($0)) }
    return try? await answer.value(within: limit, on: loop, otherwise: .success(nil))
  }

  /// Sends SIGTERM to the process group, and SIGKILL after the grace period; later calls do nothing.
  func terminate() {
    let isFirst = state.withLock { state in
      guard state.status == nil, !state.isTerminating else { return false }
      state.isTerminating = true
      kill(-id, SIGTERM)
      return true
    }
    guard isFirst else { return }
    let timer = loop.schedule(after: Self.terminationTimeout) { self.signal(SIGKILL) }
    onExit { _ in self.loop.cancel(timer) }
  }

  private func signal(_ number: Int32) {
    state.withLock { state in
      if state.status == nil { kill(-id, number) }
    }
  }

  private func watchForExit() {
    standardError.listen(on: loop)
    let descriptor = helix_open_process(id)
    guard descriptor >= 0 else { return waitBlocking() }
    let watch = loop.watch(descriptor) { _ in
      guard let status = self.reap() else { return }
      if let watch = self.state.withLock({ $0.watch }) { self.loop.unwatch(descriptor, watch) }
      close(descriptor)
      self.notifyExit(status)
    }
    state.withLock { $0.watch = watch }
    guard watch == nil else { return }
    close(descriptor)
    waitBlocking()
  }

  /// Waits for the process to exit, using a blocking `waitid`.
  ///
  /// This is the fallback for systems without pidfd support, such as kernels before 5.3 and some sandboxes.
  private func waitBlocking() {
    Task {
      await blocking {
        var info = siginfo_t()
        while waitid(P_PID, id_t(self.id), &info, WEXITED | WNOWAIT) != 0, errno == EINTR {}
      }
      loop.execute { if let status = self.reap() { self.notifyExit(status) } }
    }
  }

  /// Reaps an exited process, kills its process group and returns its status.
  ///
  /// Returns nil if the process is still running.
  private func reap() -> Int? {
    state.withLock { state in
      guard state.status == nil else { return nil }
      var info = siginfo_t()
      guard waitid(P_PID, id_t(id), &info, WEXITED | WNOWAIT | WNOHANG) == 0, info.si_signo != 0
      else { return nil }
      // Killing the group is safe here. The process is not reaped yet, so its group ID cannot have been reused.
      let hasSucceeded = info.si_code == CLD_EXITED && info._sifields._sigchld.si_status == 0
      if !(mayDaemonize && hasSucceeded) { kill(-id, SIGKILL) }
      var status: Int32 = 0
      guard waitpid(id, &status, WNOHANG) == id else { return nil }
      state.status = exitStatus(status)
      return state.status
    }
  }

  private func notifyExit(_ status: Int) {
    standardError.finish(loop)
    let waiters = state.withLock { state in
      defer { state.waiters = [] }
      return state.waiters
    }
    for waiter in waiters { waiter(status) }
  }
}

/// A pipe with the close-on-exec flag set on both ends.
struct LocalPipe {
  let read: Int32
  let write: Int32

  init() throws(SystemError) {
    var ends: [Int32] = [-1, -1]
    guard pipe2(&ends, O_CLOEXEC) == 0 else { throw .current }
    (read, write) = (ends[0], ends[1])
  }
}

/// Reads a process's stderr and buffers the most recent output.
final class StandardErrorReader: Sendable {
  /// The number of bytes to retain; the buffer is trimmed when it exceeds twice this size.
  private static let limit = 16 * 1024

  private struct State {
    /// The pipe's read end, or -1 after it is closed.
    var descriptor: Int32
    var watch: EventLoop.WatchID?
    var bytes: [UInt8] = []
  }

  private let state: Mutex<State>
  private let onStandardError: @Sendable () -> Void

  /// Takes ownership of a pipe's read end; the callback runs on the loop's thread when data arrives.
  init(_ descriptor: Int32, _ onStandardError: @escaping @Sendable () -> Void) {
    _ = fcntl(descriptor, F_SETFL, O_NONBLOCK)
    state = Mutex(State(descriptor: descriptor))
    self.onStandardError = onStandardError
  }

  /// The buffered lines, with control characters replaced.
  var lines: [String] {
    let bytes = state.withLock { $0.bytes }
    return bytes.split { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
      .map { printable($0) }
  }

  /// Starts reading from the pipe.
  ///
  /// This method and the methods below must run on the loop's thread.
  func listen(on loop: EventLoop) {
    let descriptor = state.withLock { $0.descriptor }
    let watch = loop.watch(descriptor) { _ in
      if self.read(loop) { self.close(loop) }
    }
    state.withLock { $0.watch = watch }
  }

  /// Drains and closes the pipe without waiting for EOF, because a grandchild may keep it open indefinitely.
  func finish(_ loop: EventLoop) {
    _ = read(loop)
    close(loop)
  }

  /// Reads the available data; returns true at EOF.
  private func read(_ loop: EventLoop) -> Bool {
    let descriptor = state.withLock { $0.descriptor }
    guard descriptor >= 0 else { return false }
    var isNew = false
    defer { if isNew { onStandardError() } }
    // Limit the number of reads, because the process may write faster than we read.
    for _ in 0..<64 {
      let count = Glibc.read(descriptor, loop.scratchBuffer.baseAddress, loop.scratchBuffer.count)
      guard count > 0 else { return count == 0 || errno != EAGAIN && errno != EINTR }
      isNew = true
      appendToBuffer(UnsafeRawBufferPointer(rebasing: loop.scratchBuffer[..<count]))
    }
    // Schedule another read, because edge-triggered epoll does not report the remaining data.
    loop.execute { if self.read(loop) { self.close(loop) } }
    return false
  }

  private func appendToBuffer(_ new: UnsafeRawBufferPointer) {
    state.withLock { state in
      state.bytes += new
      if state.bytes.count > 2 * Self.limit {
        state.bytes.removeFirst(state.bytes.count - Self.limit)
      }
    }
  }

  private func close(_ loop: EventLoop) {
    let (descriptor, watch) = state.withLock { state in
      defer {
        state.descriptor = -1
        state.watch = nil
      }
      return (state.descriptor, state.watch)
    }
    guard descriptor >= 0 else { return }
    if let watch { loop.unwatch(descriptor, watch) }
    Glibc.close(descriptor)
  }
}

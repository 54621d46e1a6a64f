import Glibc
import HelixSystem

/// The state and local pipe ends of a command that runs through an `ssh` master.
///
/// Confined to the session's actor.
final class OpenSSHExecution {
  /// The maximum number of bytes to read before yielding to other work on the loop.
  private static let readBudget = 1024 * 1024

  /// A descriptor and its event loop registration.
  private struct WatchedDescriptor {
    var descriptor: Int32 = -1
    var watch: EventLoop.WatchID?
  }

  /// The result of a read attempt.
  enum ReadResult {
    case received, wouldBlock, ended
  }

  var streams: CommandStreams
  /// Whether the request was sent to the master.
  ///
  /// If true, the command may have run.
  private(set) var wasRequestSent = false
  /// Whether the master has sent the command to the host.
  private(set) var isOpened = false
  private(set) var refusalReason: String?
  private(set) var status: Int?
  /// Whether the caller has stopped waiting for the result.
  var isAbandoned = false
  /// Whether the control connection is closed.
  private(set) var isClosed = false
  /// Whether the session has finished cleaning up the command.
  var isDisposed = false
  /// The timer that fails the session if an abandoned command does not exit.
  var cleanupTimer: Timers.ID?
  var inputFailure: SSHError?
  /// The input size in bytes, set only if stdin must stay open after the input is written.
  ///
  /// See `RemoteScript.withLifeline`.
  var lifelineInputSize: Int?

  private let loop: EventLoop
  private var control = WatchedDescriptor()
  private var input = WatchedDescriptor()
  private var output = WatchedDescriptor()
  private var errors = WatchedDescriptor()
  private var replies = ControlProtocol.Reader()
  private var suspendedTasks: [CheckedContinuation<Void, Never>] = []

  init(_ script: RemoteScript, outputLimit: Int, loop: EventLoop) {
    streams = CommandStreams(script, outputLimit: outputLimit)
    self.loop = loop
  }

  /// Suspends until the next call to `wake`.
  func waitForWakeUp() async {
    await withCheckedContinuation { suspendedTasks.append($0) }
  }

  /// Resumes all tasks that are suspended in `waitForWakeUp`.
  func wake() { suspendedTasks.resumeAll() }
}

// MARK: - Opening and closing

extension OpenSSHExecution {
  /// Creates the pipes and sends the request to the master.
  ///
  /// `handler` runs on the loop's thread for each I/O event.
  func open(
    _ socket: ControlSocket, _ request: [UInt8], _ handler: @escaping @Sendable () -> Void
  ) throws(SystemError) {
    control.descriptor = socket.descriptor
    let pipes = try Self.makePipes()
    defer { for end in [pipes[0].read, pipes[1].write, pipes[2].write] { Glibc.close(end) } }
    input.descriptor = pipes[0].write
    output.descriptor = pipes[1].read
    errors.descriptor = pipes[2].read
    for end in [input, output, errors] { _ = fcntl(end.descriptor, F_SETFL, O_NONBLOCK) }
    wasRequestSent = true
    let theirs = [pipes[0].read, pipes[1].write, pipes[2].write]
    guard socket.send(request, streams: theirs) else { throw .current }
    for stream in [\OpenSSHExecution.control, \.input, \.output, \.errors] {
      self[keyPath: stream].watch = loop.watch(self[keyPath: stream].descriptor) { _ in handler() }
    }
  }

  private static func makePipes() throws(SystemError) -> [LocalPipe] {
    var pipes: [LocalPipe] = []
    do throws(SystemError) {
      for _ in 0..<3 { pipes.append(try LocalPipe()) }
      return pipes
    } catch {
      for pipe in pipes { for end in [pipe.read, pipe.write] { Glibc.close(end) } }
      throw error
    }
  }

  /// Returns and clears the master's rejection reason, so that the request can be retried.
  func takeRefusalReason() -> String? {
    defer {
      if refusalReason != nil { isClosed = false }
      refusalReason = nil
    }
    return refusalReason
  }

  /// Closes all descriptors, which makes the master close the command's session.
  func close() {
    closeInput()
    close(\.output)
    close(\.errors)
    close(\.control)
  }

  /// Sends EOF to the command.
  func closeInput() { close(\.input) }

  private func close(_ stream: ReferenceWritableKeyPath<OpenSSHExecution, WatchedDescriptor>) {
    let descriptor = self[keyPath: stream].descriptor
    guard descriptor >= 0 else { return }
    if let watch = self[keyPath: stream].watch { loop.unwatch(descriptor, watch) }
    Glibc.close(descriptor)
    self[keyPath: stream] = WatchedDescriptor()
  }
}

// MARK: - I/O

extension OpenSSHExecution {
  /// Reads the available replies from the master and output from the command.
  func readAvailable() -> ReadResult {
    let master = readMasterReplies()
    let received = read(\.output) { streams.output.take($0) }
    let receivedErrors = read(\.errors) { streams.errors.take($0) }
    if master || received || receivedErrors { return .received }
    return isClosed ? .ended : .wouldBlock
  }

  private func readMasterReplies() -> Bool {
    let received = read(\.control) { replies.take($0) }
    while let reply = replies.next() {
      switch reply {
      case .opened: isOpened = true
      case .status(let number): status = number
      case .refused(let reason): refusalReason = reason
      case .hello, .other: break
      }
    }
    if control.descriptor < 0 { isClosed = true }
    return received
  }

  /// Reads until the stream would block or the read budget is spent.
  ///
  /// Returns true if any data was read or the stream reached EOF.
  private func read(
    _ stream: ReferenceWritableKeyPath<OpenSSHExecution, WatchedDescriptor>,
    _ take: (UnsafeRawBufferPointer) -> Void
  ) -> Bool {
    var left = Self.readBudget
    let buffer = loop.scratchBuffer
    while left > 0, self[keyPath: stream].descriptor >= 0 {
      let count = Glibc.read(self[keyPath: stream].descriptor, buffer.baseAddress, buffer.count)
      if count > 0 {
        take(UnsafeRawBufferPointer(rebasing: buffer[..<count]))
        left -= count
      } else if count < 0, errno == EAGAIN {
        break
      } else if count == 0 || errno != EINTR {
        close(stream)
        return true
      }
    }
    return left < Self.readBudget
  }

  /// Writes input from an offset without blocking; returns the byte count, or nil if the pipe is closed.
  func write(_ bytes: [UInt8], from start: Int) -> Int? {
    guard input.descriptor >= 0 else { return nil }
    let count = bytes.withUnsafeBytes { bytes in
      // SIGPIPE is blocked on the loop's thread, so a closed pipe returns an error.
      Glibc.write(input.descriptor, bytes.baseAddress.map { $0 + start }, bytes.count - start)
    }
    if count >= 0 { return count }
    return errno == EAGAIN || errno == EINTR ? 0 : nil
  }

  /// Enlarges the stdin pipe, so that large inputs need fewer event loop iterations.
  func enlargeInputPipe() {
    let setPipeSize: Int32 = 1031
    _ = fcntl(input.descriptor, setPipeSize, Int32(1024 * 1024))
  }
}

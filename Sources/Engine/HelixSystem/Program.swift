import Glibc

/// Runs a local program to completion and captures its output.
package struct Program {
  package enum Input {
    case bytes([UInt8])
    case file(path: String)
    /// The user's terminal; the program's stderr is also shown to the user.
    case terminal
  }

  /// The exit status, stdout and stderr of a program.
  package struct Result {
    /// The exit status; 128 + n if signal n terminated the program.
    package var status: Int
    package var output: [UInt8]
    package var errors: [UInt8]
    /// Whether output beyond `outputLimit` was dropped.
    package var isTruncated: Bool = false
  }

  package enum Failure: Error {
    case cannotStart(SystemError)
    case cannotRead(path: String, SystemError)
    case timedOut
    case cancelled
  }

  private let arguments: [String]
  private let environment: [String]
  private let input: Input
  private let outputLimit: Int
  private let hasOwnSession: Bool

  /// - Parameters:
  ///   - arguments: The executable, which is looked up in `PATH` unless it contains a slash, and its arguments.
  ///   - environment: The variables, as `NAME=value`.
  ///   - input: The source of stdin.
  ///   - outputLimit: The maximum number of bytes to keep per stream.
  ///   - hasOwnSession: Whether to start a new session, which detaches the child from the terminal and from Ctrl-C.
  package init(
    _ arguments: [String], environment: [String], input: Input = .bytes([]),
    outputLimit: Int = .max, hasOwnSession: Bool = false
  ) {
    self.arguments = arguments
    self.environment = environment
    self.input = input
    self.outputLimit = outputLimit
    self.hasOwnSession = hasOwnSession
  }

  /// Runs the program and blocks until it exits; `onLine` receives each line of stdout as it arrives.
  ///
  /// `onTimeout` receives the output so far when the deadline passes.
  package func run(
    until deadline: ContinuousClock.Instant? = nil, isCancelled: () -> Bool = { false },
    onLine: ((ArraySlice<UInt8>) -> Void)? = nil, onTimeout: ((Result) -> Void)? = nil
  ) throws(Failure) -> Result {
    var lineStart = 0
    var streams = try ChildProcessStreams(input)
    do throws(SystemError) {
      streams.processID = try ProcessLauncher(
        program: arguments[0], arguments: arguments, environment: environment,
        streams: streams.childDescriptors.map { .descriptor($0) }, hasOwnSession: hasOwnSession
      ).run()
    } catch {
      throw .cannotStart(error)
    }
    streams.closeChildDescriptors()
    streams.output.limit = outputLimit
    streams.errors.limit = outputLimit
    while true {
      if isCancelled() { throw streams.terminate(hasOwnSession, .cancelled) }
      if let deadline, ContinuousClock.now >= deadline {
        onTimeout?(streams.result(status: 0))
        throw streams.terminate(hasOwnSession, .timedOut)
      }
      streams.waitUntilReady()
      streams.writePendingInput()
      // Check for exit before reading, so that output written just before the exit is not lost.
      let status = streams.reapIfExited()
      streams.output.read()
      streams.errors.read()
      if let onLine {
        while let end = streams.output.bytes[lineStart...].firstIndex(of: UInt8(ascii: "\n")) {
          onLine(streams.output.bytes[lineStart..<end])
          lineStart = end + 1
        }
      }
      if let status {
        return streams.result(status: status)
      }
    }
  }
}

/// The parent's ends of a child's standard streams.
private struct ChildProcessStreams: ~Copyable {
  /// The polling interval in milliseconds while the pipes are idle.
  private static let pollInterval: Int32 = 50
  /// The grace period between SIGTERM and SIGKILL.
  private static let terminationTimeout: Duration = .seconds(2)

  var processID: Int32 = 0
  private(set) var childDescriptors: [Int32] = []
  private var input: Int32 = -1
  private var unsentInput: ArraySlice<UInt8> = []
  var output = OutputPipe()
  var errors = OutputPipe()

  func result(status: Int) -> Program.Result {
    Program.Result(
      status: status, output: output.bytes, errors: errors.bytes,
      isTruncated: output.isTruncated || errors.isTruncated)
  }

  init(_ input: Program.Input) throws(Program.Failure) {
    do throws(SystemError) {
      switch input {
      case .bytes(let bytes):
        unsentInput = bytes[...]
        var ends: [Int32] = [-1, -1]
        let type = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        guard socketpair(AF_UNIX, type, 0, &ends) == 0 else { throw .current }
        (self.input, childDescriptors) = (ends[0], [ends[1]])
        _ = fcntl(self.input, F_SETFL, O_NONBLOCK)
        if unsentInput.isEmpty { closeInput() }
      case .file(let path):
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .current }
        childDescriptors = [descriptor]
      case .terminal:
        let terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC)
        childDescriptors = [terminal >= 0 ? terminal : open("/dev/null", O_RDONLY | O_CLOEXEC)]
      }
    } catch {
      if case .file(let path) = input { throw .cannotRead(path: path, error) }
      throw .cannotStart(error)
    }
    do throws(SystemError) {
      childDescriptors.append(try output.open())
      if case .terminal = input {
        childDescriptors.append(fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3))
      } else {
        childDescriptors.append(try errors.open())
      }
    } catch {
      throw .cannotStart(error)
    }
  }

  deinit {
    for descriptor in childDescriptors + [input, output.descriptor, errors.descriptor]
    where descriptor >= 0 {
      close(descriptor)
    }
  }

  mutating func closeChildDescriptors() {
    for descriptor in childDescriptors { close(descriptor) }
    childDescriptors = []
  }

  private mutating func closeInput() {
    close(input)
    input = -1
  }

  /// Blocks until a stream is ready or the polling interval has passed.
  func waitUntilReady() {
    // poll(2) ignores negative descriptors, so closed streams can stay in the list.
    var ends = [
      pollfd(fd: input, events: Int16(POLLOUT), revents: 0),
      pollfd(fd: output.descriptor, events: Int16(POLLIN), revents: 0),
      pollfd(fd: errors.descriptor, events: Int16(POLLIN), revents: 0),
    ]
    let areAllClosed = ends.allSatisfy { $0.fd < 0 }
    _ = poll(&ends, nfds_t(ends.count), areAllClosed ? 5 : Self.pollInterval)
  }

  mutating func writePendingInput() {
    while input >= 0 {
      let sent = unsentInput.withUnsafeBytes {
        send(input, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
      }
      if sent < 0, errno == EINTR { continue }
      if sent < 0, errno == EAGAIN { return }
      // If the program has closed its stdin, discard the remaining input.
      unsentInput = sent < 0 ? [] : unsentInput.dropFirst(sent)
      if unsentInput.isEmpty { closeInput() }
    }
  }

  /// Reaps the program and returns its exit status; nil if it is still running.
  func reapIfExited() -> Int? {
    var status: Int32 = 0
    return waitpid(processID, &status, WNOHANG) == processID ? exitStatus(status) : nil
  }

  /// Terminates the program with SIGTERM and then SIGKILL.
  ///
  /// If the program runs in a separate session, its whole process group is terminated.
  func terminate(_ hasOwnSession: Bool, _ failure: Program.Failure) -> Program.Failure {
    let target = hasOwnSession ? -processID : processID
    let deadline = ContinuousClock.now + Self.terminationTimeout
    _ = kill(target, SIGTERM)
    while reapIfExited() == nil {
      if ContinuousClock.now >= deadline { _ = kill(target, SIGKILL) }
      _ = poll(nil, 0, 10)
    }
    if hasOwnSession { _ = kill(target, SIGKILL) }
    return failure
  }
}

/// A pipe that buffers a program's stdout or stderr.
private struct OutputPipe {
  /// The read end; -1 once closed.
  private(set) var descriptor: Int32 = -1
  private(set) var bytes: [UInt8] = []
  var limit = Int.max
  private(set) var isTruncated: Bool = false

  /// Creates the pipe and returns its write end.
  ///
  /// A socket would not work, because the program could not open /dev/stdout.
  mutating func open() throws(SystemError) -> Int32 {
    var ends: [Int32] = [-1, -1]
    guard pipe(&ends) == 0 else { throw .current }
    for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
    _ = fcntl(ends[0], F_SETFL, O_NONBLOCK)
    descriptor = ends[0]
    // Reserve space up front, because reallocation would leave copies of secrets in memory.
    bytes.reserveCapacity(1 << 20)
    return ends[1]
  }

  /// Reads the available bytes without blocking.
  mutating func read() {
    var buffer = [UInt8](repeating: 0, count: 65_536)
    // Zero the buffer, because it may contain a secret.
    defer {
      buffer.withUnsafeMutableBytes { memory in
        if let start = memory.baseAddress { explicit_bzero(start, memory.count) }
      }
    }
    while descriptor >= 0 {
      let count = Glibc.read(descriptor, &buffer, buffer.count)
      if count > 0 {
        if count > limit - bytes.count { isTruncated = true }
        bytes += buffer.prefix(min(count, limit - bytes.count))
        // A program that writes faster than this loop reads must not keep it from noticing the deadline.
        if isTruncated { return }
      } else if count == 0 || (errno != EINTR && errno != EAGAIN) {
        close(descriptor)
        descriptor = -1
      } else if errno == EAGAIN {
        return
      }
    }
  }
}

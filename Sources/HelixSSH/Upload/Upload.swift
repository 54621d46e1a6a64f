import HelixModel
import HelixSystem

/// Uploads one file to one host, and resumes when the connection is lost.
struct Upload {
  /// Runs one command on the host, and reconnects first if necessary.
  typealias Ask = (RemoteRequest) async throws -> CommandOutput

  private let transfer: FileTransfer
  private let escalation: PrivilegeEscalation?
  private let file: SharedFile
  private let ask: Ask
  private let meter: ProgressMeter
  private let deadline: ContinuousClock.Instant
  private var retryPolicy = RetryPolicy()
  /// The host has answered, so that its silence is a cut and not a host that is down.
  private var hasBegun = false
  /// How pieces are packed; nil as long as they travel plain.
  private var level: Int?

  init(
    _ transfer: FileTransfer, escalation: PrivilegeEscalation?, of file: SharedFile,
    ask: @escaping Ask
  ) {
    self.transfer = transfer
    self.escalation = escalation
    self.file = file
    self.ask = ask
    meter = ProgressMeter(total: file.size, transfer.progress)
    deadline = .now + transfer.timeout
  }

  /// - Throws: an `SSHError`, or `CancellationError`.
  mutating func run() async throws {
    while true {
      do {
        try await attempt()
        return meter.finish()
      } catch let error as SSHError {
        guard isWorthAnotherTry(error), let pause = retryPolicy.pause(), pause < left else {
          throw error
        }
        try await Task.sleep(for: pause)
      }
    }
  }

  private var left: Duration { deadline - .now }

  private func isWorthAnotherTry(_ error: SSHError) -> Bool {
    switch error {
    case .upload(.overtaken), .missingExitStatus: true
    case .jumpHost(_, let error): isWorthAnotherTry(error)
    case .unreachable, .timedOut, .unresolvedHostname, .proxyFailed, .tunnelRefused: hasBegun
    default: error.isConnectionLoss || error.isMaxStartupsRejection && hasBegun
    }
  }

  private mutating func attempt() async throws {
    let state = try await readState()
    hasBegun = true
    var block = try await file.countOfBlocks(with: state.blocks)
    if state.unpacker == nil { level = nil }
    repeat {
      retryPolicy.noteProgress(blocks: block)
      let feed = PieceFeed(
        file, from: block, level: level, mayCompress: state.unpacker != nil, meter: meter)
      let reached = try await receive(feed, behind: block, state)
      block = reached / SharedFile.blockSize
      level = await feed.nextLevel
      if reached == file.size { return }
    } while true
  }

  private func readState() async throws -> UploadState {
    let script = UploadScripts.readState(of: transfer.destination, size: file.size)
    let output = try await run(script, isQuery: true)
    guard output.status == 0 else { throw unwritten(output) }
    return UploadState(output.output)
  }
}

extension Upload {
  /// One command that takes the file from a block on; the size it reached.
  private func receive(
    _ feed: PieceFeed, behind block: Int, _ state: UploadState
  ) async throws -> Int {
    let output: CommandOutput
    do {
      let script = UploadScripts.receive(
        transfer, size: file.size, keeping: block, checksummer: state.checksummer,
        unpacker: level == nil ? "cat" : state.unpacker ?? "cat")
      output = try await run(script, input: .feed(feed))
    } catch {
      throw await feed.failure ?? error
    }
    switch output.status {
    case 0:
      let reached = Int(output.output.split(separator: "\n").last ?? "")
      if let reached, reached == (await feed.position) { return reached }
      throw await refused(output)
    case UploadScripts.Status.overtaken:
      throw SSHError.upload(.overtaken(destination: transfer.destination))
    case UploadScripts.Status.wrongChecksum:
      let sum = try await file.checksum()
      throw SSHError.upload(
        sum == transfer.sha256
          ? .damaged(destination: transfer.destination)
          : .unexpected(path: transfer.source, sum: sum))
    default: throw await refused(output)
    }
  }

  /// What the host could not take leaves nothing there: on a full disk every byte counts.
  private func refused(_ output: CommandOutput) async -> SSHError {
    _ = try? await run(UploadScripts.discard(transfer.destination))
    return unwritten(output)
  }

  private func unwritten(_ output: CommandOutput) -> SSHError {
    let lines = output.errors.split(separator: "\n").suffix(5).map { printableLine($0.utf8) }
    return .upload(
      .unwritten(
        destination: transfer.destination, status: output.status,
        lines: lines.filter { !$0.hasSuffix("records in") && !$0.hasSuffix("records out") }))
  }

  private func run(
    _ script: String, input: RemoteInput = .nothing, isQuery: Bool = false
  ) async throws -> CommandOutput {
    do {
      return try await ask(
        RemoteRequest(
          command: "sh -c \(shellQuoted(script)) helix", escalation: escalation, input: input,
          isQuery: isQuery, limit: max(left, .milliseconds(1))))
    } catch SSHError.commandTimedOut {
      throw SSHError.upload(
        .timedOut(
          destination: transfer.destination, after: transfer.timeout, sent: meter.sent,
          total: file.size))
    }
  }
}

/// How often an interrupted transfer is retried, and after which pause.
struct RetryPolicy {
  /// Tries in a row that bring nothing forward.
  private static let tries = 6
  private static let firstPause = Duration.milliseconds(500)

  private var failures = 0
  private var blocks = 0

  /// Takes how many good blocks a host has; more than ever allows new tries.
  mutating func noteProgress(blocks count: Int) {
    guard count > blocks else { return }
    blocks = count
    failures = 0
  }

  /// The pause before the next try, twice as long each time; nil when it is time to give up.
  mutating func pause() -> Duration? {
    guard failures < Self.tries else { return nil }
    defer { failures += 1 }
    return Self.firstPause * (1 << failures)
  }
}

/// Why an upload failed.
enum UploadProblem: Hashable, Sendable {
  /// The local file is no longer what it was when sending began.
  case changed(path: String)
  /// The local file never had the SHA-256 that was asked for.
  case unexpected(path: String, sum: String)
  /// The host found another SHA-256, though the local file's is right.
  case damaged(destination: String)
  /// The host could not take it; what it said.
  case unwritten(destination: String, status: Int, lines: [String])
  case overtaken(destination: String)
  case timedOut(destination: String, after: Duration, sent: Int, total: Int)
}

extension UploadProblem {
  /// The message for a failed upload.
  var message: SSHError.Message {
    switch self {
    case .changed(let path):
      .init(
        summary: "\(path) changed during the upload",
        reason: "hosts may have received parts of both versions; the file was not installed on any"
          + " of them",
        remedy: "wait until no process is writing to the file, then try again")
    case .unexpected(let path, let sum):
      .init(
        summary: "\(path) does not have the expected checksum",
        reason: "its SHA-256 is \(sum); the uploaded copy was removed",
        remedy: "remove the local file so that it is downloaded again")
    case .damaged(let destination):
      .init(
        summary: "\(destination) was corrupted during the upload",
        reason: "its SHA-256 on the host does not match the local file; the uploaded copy was"
          + " removed",
        remedy: "check the host's disk and memory, then try again")
    case .unwritten(let destination, let status, let lines):
      .init(
        summary: "cannot write \(destination)", reason: lines.last ?? "exit status \(status)",
        remedy: Self.remedy(for: lines))
    case .overtaken(let destination):
      .init(
        summary: "another process is writing to \(destination)",
        reason: "the file was replaced during the upload",
        remedy: "check whether another run is in progress, then try again")
    case .timedOut(let destination, let limit, let sent, let total):
      .init(
        summary: "the upload of \(destination) timed out after \(HelixSSH.formatted(limit))",
        reason: "\(sent) of \(total) bytes were sent; complete blocks are kept",
        remedy: "run the command again to resume the upload")
    }
  }

  private static func remedy(for lines: [String]) -> String {
    func has(_ words: String...) -> Bool {
      lines.contains { line in words.contains(where: line.contains) }
    }
    if has("No space left on device") { return "free space on the host's disk, then try again" }
    if has("Disk quota exceeded", "File too large") {
      return "raise the disk quota or file size limit on the host, then try again"
    }
    if has("Read-only file system") { return "remount the host's file system read-write" }
    if has("Permission denied") {
      return "give the become user write permission on the destination directory"
    }
    if has("not installed", "not found") { return "install the missing program on the host" }
    return "fix the error that the host reported, then try again"
  }
}

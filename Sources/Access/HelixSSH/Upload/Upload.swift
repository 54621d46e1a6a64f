import HelixModel
import HelixSystem

/// Uploads one file to one host, and resumes when the connection is lost.
struct Upload {
  /// Runs one command on the host, and reconnects first if necessary.
  typealias CommandRunner = (RemoteRequest) async throws -> CommandOutput

  private let transfer: FileTransfer
  private let escalation: PrivilegeEscalation?
  private let file: SharedFile
  private let runCommand: CommandRunner
  private let meter: ProgressMeter
  private let deadline: ContinuousClock.Instant
  private var retryPolicy = RetryPolicy()
  /// Whether the host has responded at least once.
  ///
  /// If so, connection failures are treated as transient.
  private var hasConnected = false
  /// The compression level; nil for uncompressed data.
  private var level: Int?

  init(
    _ transfer: FileTransfer, escalation: PrivilegeEscalation?, of file: SharedFile,
    runCommand: @escaping CommandRunner
  ) {
    self.transfer = transfer
    self.escalation = escalation
    self.file = file
    self.runCommand = runCommand
    meter = ProgressMeter(total: file.size, transfer.progress)
    deadline = .now + transfer.timeout
  }

  /// - Throws: an `SSHError`, or `CancellationError`.
  mutating func run() async throws {
    while true {
      do {
        try await attemptUpload()
        return meter.finish()
      } catch let error as SSHError {
        guard isRetryable(error), let pause = retryPolicy.nextDelay(), pause < remainingTime else {
          throw error
        }
        try await Task.sleep(for: pause)
      }
    }
  }

  private var remainingTime: Duration { deadline - .now }

  private func isRetryable(_ error: SSHError) -> Bool {
    switch error {
    case .upload(.concurrentWrite), .missingExitStatus: true
    case .jumpHost(_, let error): isRetryable(error)
    case .unreachable, .timedOut, .unresolvedHostname, .proxyFailed, .tunnelRefused: hasConnected
    default: error.isConnectionLoss || error.isMaxStartupsRejection && hasConnected
    }
  }

  private mutating func attemptUpload() async throws {
    let state = try await readState()
    hasConnected = true
    var block = try await file.matchingBlockCount(with: state.blockChecksums)
    if state.decompressCommand == nil { level = nil }
    repeat {
      retryPolicy.noteProgress(blocks: block)
      let feed = UploadFeed(
        file, from: block, level: level, mayCompress: state.decompressCommand != nil, meter: meter)
      let reached = try await runReceiveScript(feed, fromBlock: block, state)
      block = reached / SharedFile.blockSize
      level = await feed.nextLevel
      if reached == file.size { return }
    } while true
  }

  private func readState() async throws -> UploadState {
    let script = UploadScripts.readState(of: transfer.destination, size: file.size)
    let output = try await run(script, effect: .query)
    guard output.status == 0 else { throw writeError(output) }
    return UploadState(output.output)
  }
}

extension Upload {
  /// Runs the receive script from a given block, and returns the resulting size of the remote file.
  private func runReceiveScript(
    _ feed: UploadFeed, fromBlock block: Int, _ state: UploadState
  ) async throws -> Int {
    let output: CommandOutput
    do {
      let script = UploadScripts.receive(
        transfer, size: file.size, keeping: block, checksummer: state.checksumCommand,
        unpacker: level == nil ? "cat" : state.decompressCommand ?? "cat")
      output = try await run(script, input: .feed(feed))
    } catch {
      throw await feed.failure ?? error
    }
    switch output.status {
    case 0:
      let reached = Int(output.output.split(separator: "\n").last ?? "")
      if let reached, reached == (await feed.position) { return reached }
      throw await discardUploadAndMakeError(output)
    case UploadScripts.Status.concurrentWrite:
      throw SSHError.upload(.concurrentWrite(destination: transfer.destination))
    case UploadScripts.Status.wrongChecksum:
      let sum = try await file.checksum()
      throw SSHError.upload(
        sum == transfer.sha256
          ? .corrupted(destination: transfer.destination)
          : .sourceChecksumMismatch(path: transfer.source, sum: sum))
    default: throw await discardUploadAndMakeError(output)
    }
  }

  /// Removes the partial upload and returns the write error.
  ///
  /// The partial upload is not kept, because the disk may be full.
  private func discardUploadAndMakeError(_ output: CommandOutput) async -> SSHError {
    _ = try? await run(UploadScripts.discard(transfer.destination))
    return writeError(output)
  }

  private func writeError(_ output: CommandOutput) -> SSHError {
    let lines = output.errors.split(separator: "\n").suffix(5).map { printableLine($0.utf8) }
    return .upload(
      .writeFailed(
        destination: transfer.destination, status: output.status,
        lines: lines.filter { !$0.hasSuffix("records in") && !$0.hasSuffix("records out") }))
  }

  private func run(
    _ script: String, input: RemoteInput = .nothing, effect: CommandEffect = .change
  ) async throws -> CommandOutput {
    do {
      return try await runCommand(
        RemoteRequest(
          command: "sh -c \(shellQuoted(script)) helix", escalation: escalation, input: input,
          effect: effect, limit: max(remainingTime, .milliseconds(1))))
    } catch SSHError.commandTimedOut {
      throw SSHError.upload(
        .timedOut(
          destination: transfer.destination, after: transfer.timeout, sent: meter.bytesSent,
          total: file.size))
    }
  }
}

/// The retry limit and exponential backoff for an interrupted transfer.
struct RetryPolicy {
  /// The maximum number of consecutive retries without progress.
  private static let maximumRetries = 6
  private static let initialDelay = Duration.milliseconds(500)

  private var failureCount = 0
  private var highestBlockCount = 0

  /// Records the number of valid blocks on the host, and resets the failure count if the upload has advanced.
  mutating func noteProgress(blocks count: Int) {
    guard count > highestBlockCount else { return }
    highestBlockCount = count
    failureCount = 0
  }

  /// Returns the delay before the next retry, or nil if no retries remain.
  ///
  /// The delay doubles with each retry.
  mutating func nextDelay() -> Duration? {
    guard failureCount < Self.maximumRetries else { return nil }
    defer { failureCount += 1 }
    return Self.initialDelay * (1 << failureCount)
  }
}

/// The reason that an upload failed.
enum UploadProblem: Hashable, Sendable {
  /// The local file changed during the upload.
  case changed(path: String)
  /// The local file does not have the expected SHA-256.
  case sourceChecksumMismatch(path: String, sum: String)
  /// The remote copy has the wrong SHA-256, although the local file is correct.
  case corrupted(destination: String)
  /// The host could not write the file; `lines` holds its error output.
  case writeFailed(destination: String, status: Int, lines: [String])
  case concurrentWrite(destination: String)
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
    case .sourceChecksumMismatch(let path, let sum):
      .init(
        summary: "\(path) does not have the expected checksum",
        reason: "its SHA-256 is \(sum); the uploaded copy was removed",
        remedy: "remove the local file so that it is downloaded again")
    case .corrupted(let destination):
      .init(
        summary: "\(destination) was corrupted during the upload",
        reason: "its SHA-256 on the host does not match the local file; the uploaded copy was"
          + " removed",
        remedy: "check the host's disk and memory, then try again")
    case .writeFailed(let destination, let status, let lines):
      .init(
        summary: "cannot write \(destination)", reason: lines.last ?? "exit status \(status)",
        remedy: Self.remedy(for: lines))
    case .concurrentWrite(let destination):
      .init(
        summary: "another process is writing to \(destination)",
        reason: "the file was replaced during the upload",
        remedy: "check whether another run is in progress, then try again")
    case .timedOut(let destination, let limit, let sent, let total):
      .init(
        summary: "the upload of \(destination) timed out after \(HelixSSH.formatted(limit))",
        reason: "\(sent) of \(total) bytes were sent; complete blocks are kept",
        remedy: "to resume the upload, run \(.resume)")
    }
  }

  private static func remedy(for lines: [String]) -> Remedy {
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

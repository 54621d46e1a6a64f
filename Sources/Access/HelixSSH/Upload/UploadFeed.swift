private import CLibSSH2
import HelixModel
import Synchronization

/// Streams a file to a remote command, starting at a given block.
///
/// An interrupted upload resumes at a block boundary. Each block consists of smaller pieces, which are read, compressed
/// and sent individually.
///
/// The feed ends at EOF, or earlier if switching to compression would be faster.
actor UploadFeed: InputFeed {
  private let file: SharedFile
  private let level: Int?
  private let mayCompress: Bool
  private let firstPieceIndex: Int
  private let meter: ProgressMeter
  private var nextPieceIndex: Int
  private var measurementStart: ContinuousClock.Instant?
  private var samplingTask: Task<[Compression.Sample], Never>?
  /// The error that stopped the feed.
  ///
  /// This error is more specific than the error from the remote command.
  private(set) var failure: SSHError?
  /// The compression level for the rest of the file.
  private(set) var nextLevel: Int?

  /// Creates a feed.
  ///
  /// If `mayCompress` is true and `level` is nil, the feed may stop early so that the upload can switch to compression.
  init(
    _ file: SharedFile, from block: Int, level: Int?, mayCompress: Bool, meter: ProgressMeter
  ) {
    self.file = file
    self.level = level
    self.mayCompress = mayCompress && level == nil
    self.meter = meter
    firstPieceIndex = block * SharedFile.piecesPerBlock
    nextPieceIndex = firstPieceIndex
    nextLevel = level
  }

  /// The file offset of the next piece.
  var position: Int { min(file.size, nextPieceIndex * SharedFile.pieceSize) }

  func next() async throws(SSHError) -> [UInt8]? {
    meter.recordBytesSent(position)
    do throws(SSHError) {
      guard nextPieceIndex < file.pieceCount, try await !shouldStartCompressing() else {
        return nil
      }
      let piece = try await file.piece(nextPieceIndex, level: level)
      nextPieceIndex += 1
      return piece
    } catch {
      failure = error
      // Throw `inputUnreadable` to abort the command. The session would treat any other error as a closed stdin.
      if case .inputUnreadable = error { throw error }
      throw .inputUnreadable(path: file.path, reason: "the file changed during the upload")
    }
  }

  /// Returns whether the connection is slow enough to benefit from compression.
  ///
  /// The check runs after 1, 4, 16 blocks and so on. Throughput is measured over the second half of a block, because
  /// the first half fills the network buffers.
  private func shouldStartCompressing() async throws(SSHError) -> Bool {
    guard mayCompress else { return false }
    let (blocks, pieces) = (nextPieceIndex - firstPieceIndex).quotientAndRemainder(
      dividingBy: SharedFile.piecesPerBlock)
    if pieces == SharedFile.piecesPerBlock / 2, isCompressionCheckDue(after: blocks + 1) {
      measurementStart = .now
      sampleNextBlock()
    }
    guard pieces == 0, let began = measurementStart, let samplingTask else { return false }
    measurementStart = nil
    let time = (ContinuousClock.now - began) / .seconds(1)
    let bandwidth = Double(SharedFile.blockSize / 2) / max(time, 1e-6)
    nextLevel = Compression.fastestLevel(
      bandwidth: bandwidth, remaining: file.size - position, await samplingTask.value)
    return nextLevel != nil
  }

  private func isCompressionCheckDue(after blocks: Int) -> Bool {
    blocks.nonzeroBitCount == 1 && blocks.trailingZeroBitCount.isMultiple(of: 2)
  }

  /// Compresses a sample of the next block in the background.
  private func sampleNextBlock() {
    let piece = min(nextPieceIndex + SharedFile.piecesPerBlock / 2, file.pieceCount - 1)
    samplingTask = Task { [file] in (try? await file.samples(ofPiece: piece)) ?? [] }
  }
}

/// Reports transfer progress at a limited rate.
///
/// The reported byte count never decreases.
final class ProgressMeter: Sendable {
  private struct State {
    var lastReportedBytes = -1
    var lastReportTime: ContinuousClock.Instant?
  }

  private static let reportInterval = Duration.milliseconds(200)

  private let total: Int
  private let report: @Sendable (FileTransfer.Progress) -> Void
  private let state = Mutex(State())

  init(total: Int, _ report: @escaping @Sendable (FileTransfer.Progress) -> Void) {
    self.total = total
    self.report = report
  }

  /// Records the number of bytes sent.
  ///
  /// Completion is reported only by `finish`, after the host has verified the checksum.
  func recordBytesSent(_ sent: Int) {
    let isWorthReporting = state.withLock { state in
      let isEarly =
        state.lastReportTime.map { ContinuousClock.now - $0 < Self.reportInterval } ?? false
      guard sent > state.lastReportedBytes, sent < total, !isEarly else { return false }
      state.lastReportedBytes = sent
      state.lastReportTime = .now
      return true
    }
    if isWorthReporting { report(.init(sent: sent, total: total)) }
  }

  /// The last reported byte count.
  var bytesSent: Int { max(0, state.withLock { $0.lastReportedBytes }) }

  /// Reports that the transfer is complete.
  func finish() { report(.init(sent: total, total: total)) }
}

/// Compresses upload data, and chooses the level that makes an upload fastest.
enum Compression {
  /// The zlib levels to consider: the fastest level and gzip's default.
  static let levels = [1, 6]
  /// The minimum speedup and time saving required to switch to compression.
  ///
  /// Switching has a cost, because it starts a new remote command.
  private static let minimumSpeedup = 1.25
  private static let minimumSecondsSaved = 0.3

  /// The measurements from compressing part of a file locally.
  struct Sample: Hashable, Sendable {
    var level: Int
    /// The original size divided by the compressed size.
    var ratio: Double
    /// The compression speed in input bytes per second.
    var rate: Double
  }

  /// Returns the level that transfers the remaining bytes fastest, or nil if compression is not worthwhile.
  ///
  /// Compression and sending run concurrently, so the slower of the two determines the throughput.
  static func fastestLevel(bandwidth: Double, remaining: Int, _ samples: [Sample]) -> Int? {
    guard bandwidth > 0 else { return nil }
    let offers = samples.map { ($0.level, rate: min($0.rate, bandwidth * $0.ratio)) }
    guard let best = offers.max(by: { $0.rate < $1.rate }), best.rate >= bandwidth * minimumSpeedup,
      Double(remaining) / bandwidth - Double(remaining) / best.rate >= minimumSecondsSaved
    else { return nil }
    return best.0
  }

  /// Compresses bytes into one gzip member.
  ///
  /// Members can be concatenated and decompressed as a single stream.
  static func gzip(_ bytes: [UInt8], level: Int) -> [UInt8] {
    let room = helix_gzip_bound(bytes.count)
    return [UInt8](unsafeUninitializedCapacity: room) { member, count in
      count = helix_gzip(bytes, bytes.count, member.baseAddress, room, Int32(level))
    }
  }

  /// Measures the compression ratio and speed for some bytes.
  static func sample(_ bytes: [UInt8], level: Int) -> Sample {
    let clock = ContinuousClock()
    let start = clock.now
    let packed = gzip(bytes, level: level).count
    let time = max((clock.now - start) / .seconds(1), 1e-6)
    return Sample(
      level: level, ratio: Double(bytes.count) / Double(max(1, packed)),
      rate: Double(bytes.count) / time)
  }
}

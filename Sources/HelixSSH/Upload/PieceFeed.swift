private import CLibSSH2
import HelixModel

/// Feeds one command with a file from a block on, to its end or to where packing would be faster.
actor PieceFeed: InputFeed {
  private let file: SharedFile
  private let level: Int?
  private let mayCompress: Bool
  private let start: Int
  private let meter: ProgressMeter
  private var number: Int
  private var halfway: ContinuousClock.Instant?
  private var sampling: Task<[Compression.Sample], Never>?
  /// Why it could not go on; the command's own end says less.
  private(set) var failure: SSHError?
  /// The level at which the rest should travel.
  private(set) var nextLevel: Int?

  /// Plain pieces, without a level, may give way to packed ones where the host can unpack them.
  init(
    _ file: SharedFile, from block: Int, level: Int?, mayCompress: Bool, meter: ProgressMeter
  ) {
    self.file = file
    self.level = level
    self.mayCompress = mayCompress && level == nil
    self.meter = meter
    start = block * SharedFile.piecesPerBlock
    number = start
    nextLevel = level
  }

  /// Bytes of the file that were given away, from its beginning on.
  var position: Int { min(file.size, number * SharedFile.pieceSize) }

  func next() async throws(SSHError) -> [UInt8]? {
    meter.reached(position)
    do throws(SSHError) {
      guard number < file.pieceCount, try await !shouldChange() else { return nil }
      let piece = try await file.piece(number, level: level)
      number += 1
      return piece
    } catch {
      failure = error
      // A session ends the command on this error alone; others mean that it stopped reading.
      if case .inputUnreadable = error { throw error }
      throw .inputUnreadable(path: file.path, reason: "the file changed during the upload")
    }
  }

  /// Looks after one block, four, sixteen and so on whether the line is slow enough for packing.
  ///
  /// The rate is that of a block's second half: the first fills buffers on the way.
  private func shouldChange() async throws(SSHError) -> Bool {
    guard mayCompress else { return false }
    let (blocks, pieces) = (number - start).quotientAndRemainder(
      dividingBy: SharedFile.piecesPerBlock)
    if pieces == SharedFile.piecesPerBlock / 2, isTimeToLook(after: blocks + 1) {
      halfway = .now
      sampleNextBlock()
    }
    guard pieces == 0, let began = halfway, let sampling else { return false }
    halfway = nil
    let time = (ContinuousClock.now - began) / .seconds(1)
    let line = Double(SharedFile.blockSize / 2) / max(time, 1e-6)
    nextLevel = Compression.level(line: line, rest: file.size - position, await sampling.value)
    return nextLevel != nil
  }

  private func isTimeToLook(after blocks: Int) -> Bool {
    blocks.nonzeroBitCount == 1 && blocks.trailingZeroBitCount.isMultiple(of: 2)
  }

  /// Packs a part of what comes next, on another thread while sending goes on.
  private func sampleNextBlock() {
    let piece = min(number + SharedFile.piecesPerBlock / 2, file.pieceCount - 1)
    sampling = Task { [file] in (try? await file.samples(ofPiece: piece)) ?? [] }
  }
}

/// Reports the progress of a transfer: never backwards, and not too often.
final class ProgressMeter: Sendable {
  private struct State {
    var reported = -1
    var last: ContinuousClock.Instant?
  }

  private static let pause = Duration.milliseconds(200)

  private let total: Int
  private let report: @Sendable (FileTransfer.Progress) -> Void
  private let state = Lock(State())

  init(total: Int, _ report: @escaping @Sendable (FileTransfer.Progress) -> Void) {
    self.total = total
    self.report = report
  }

  /// Takes how many of the file's bytes are on their way or there.
  ///
  /// The last of them count only when the host has found the whole file right.
  func reached(_ sent: Int) {
    let isWorthReporting = state.withLock { state in
      let isEarly = state.last.map { ContinuousClock.now - $0 < Self.pause } ?? false
      guard sent > state.reported, sent < total, !isEarly else { return false }
      state.reported = sent
      state.last = .now
      return true
    }
    if isWorthReporting { report(.init(sent: sent, total: total)) }
  }

  /// What was reported last.
  var sent: Int { max(0, state.withLock { $0.reported }) }

  /// The whole file is there.
  func finish() { report(.init(sent: total, total: total)) }
}

/// Whether compressing a file makes its upload faster, and at which level.
enum Compression {
  /// zlib's levels worth a thought: the fastest, and the one that gzip uses unless told otherwise.
  static let levels = [1, 6]
  /// What packing must win to be worth another command.
  private static let leastGain = 1.25
  private static let leastSaving = 0.3

  /// What came of packing a part of a file on this machine.
  struct Sample: Hashable, Sendable {
    var level: Int
    /// How many bytes become one.
    var ratio: Double
    /// Bytes of the file per second.
    var rate: Double
  }

  /// The level at which the rest of a file gets over a line soonest; nil when plain is best.
  ///
  /// Compression goes on beside sending, so the slower of the two decides.
  static func level(line: Double, rest: Int, _ samples: [Sample]) -> Int? {
    guard line > 0 else { return nil }
    let offers = samples.map { ($0.level, rate: min($0.rate, line * $0.ratio)) }
    guard let best = offers.max(by: { $0.rate < $1.rate }), best.rate >= line * leastGain,
      Double(rest) / line - Double(rest) / best.rate >= leastSaving
    else { return nil }
    return best.0
  }

  /// Bytes as one gzip member; members in a row unpack to what they hold in a row.
  static func gzip(_ bytes: [UInt8], level: Int) -> [UInt8] {
    let room = helix_gzip_bound(bytes.count)
    return [UInt8](unsafeUninitializedCapacity: room) { member, count in
      count = helix_gzip(bytes, bytes.count, member.baseAddress, room, Int32(level))
    }
  }

  /// Packs some bytes to see what comes of it.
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

internal import Foundation
internal import FoundationNetworking
internal import HelixSystem
private import Synchronization

/// Why one request did not bring its whole body.
enum TransferFailure: Error {
  /// The server answered with something else than a file.
  case status(Int)
  /// The server cannot go on from where the file ends.
  case staleRange
  /// No answer, or the answer broke off.
  case broken(URLError)
  case badCAFile(CAFile)
  case cannotWrite(Int32)
  case tooLarge(limit: Int)
}

/// One request whose body is appended to a file as it arrives.
struct Transfer {
  private let descriptor: Int32
  private let start: Int
  private let piece: Int?
  private let limit: Int
  private var size: Int
  /// The size of the whole file, if the server has reported it.
  private var total: Int?
  private var hasAcceptedResponse = false

  private init(descriptor: Int32, start: Int, piece: Int?, limit: Int) {
    self.descriptor = descriptor
    self.start = start
    self.piece = piece
    self.limit = limit
    size = start
  }

  /// Fetches a file, or its next piece after what is there already.
  ///
  /// - Returns: whether the file is whole now.
  /// - Throws: a `TransferFailure`, or `CancellationError`; what came is kept in the file.
  static func fetch(
    _ url: URL, into path: String, piece: Int? = nil, caFile: CAFile? = nil, idleTimeout: Int,
    limit: Int
  ) async throws -> Bool {
    let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o644)
    guard descriptor >= 0 else { throw TransferFailure.cannotWrite(errno) }
    defer { close(descriptor) }
    let start = Int(lseek(descriptor, 0, SEEK_END))
    guard start >= 0 else { throw TransferFailure.cannotWrite(errno) }
    // Sums and ranges count the file's own bytes.
    let headers =
      ["Accept-Encoding: identity", "User-Agent: helix-infra"]
      + (piece.map { ["Range: bytes=\(start)-\(start + $0 - 1)"] } ?? [])
    let request = HTTPGet(url: url, headers: headers, caFile: caFile, idleTimeout: idleTimeout)
    let isCancelled = Atomic(false)
    return try await withTaskCancellationHandler {
      try await blocking {
        Result {
          var transfer = Transfer(descriptor: descriptor, start: start, piece: piece, limit: limit)
          try request.run(
            isCancelled: { isCancelled.load(ordering: .relaxed) },
            receive: { try transfer.store($1, of: $0) })
          return transfer.isWhole
        }
      }.get()
    } onCancel: {
      isCancelled.store(true, ordering: .relaxed)
    }
  }

  /// Without a total, only a piece that is shorter than requested is known to be the last.
  private var isWhole: Bool {
    if let total { return size >= total }
    return piece.map { size - start < $0 } ?? true
  }

  private mutating func store(_ bytes: [UInt8], of head: HTTPGet.Head) throws(TransferFailure) {
    if !hasAcceptedResponse { try accept(head) }
    hasAcceptedResponse = true
    size += bytes.count
    guard size <= limit else { throw .tooLarge(limit: limit) }
    do throws(SystemError) {
      try LocalFile.write(bytes, to: descriptor)
    } catch {
      throw .cannotWrite(error.code)
    }
  }

  /// Checks that the body is the file, and determines where in the file it begins.
  private mutating func accept(_ head: HTTPGet.Head) throws(TransferFailure) {
    switch head.status {
    case 206:
      // The range has the form `bytes 0-99/1234`; the total may be `*`.
      guard piece != nil, head.range.hasPrefix("bytes \(start)-") else { throw .staleRange }
      total = head.range.split(separator: "/").last.flatMap { Int($0) }
    case 200:
      // A server without range support sends the whole file, which ends with the transfer.
      guard ftruncate(descriptor, 0) == 0, lseek(descriptor, 0, SEEK_SET) == 0 else {
        throw .cannotWrite(errno)
      }
      (size, total) = (0, 0)
    case 416 where start > 0: throw .staleRange
    case let code: throw .status(code)
    }
  }
}

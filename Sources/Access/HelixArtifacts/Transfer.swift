internal import Foundation
internal import FoundationNetworking
internal import HelixSystem
private import Synchronization

/// The reason that a download request failed.
enum TransferFailure: Error {
  /// The server returned an unexpected HTTP status.
  case status(Int)
  /// The server cannot resume the download from the end of the partial file.
  case staleRange
  /// The connection failed or was interrupted.
  case connectionFailed(URLError)
  case badCAFile(CAFile)
  case cannotWrite(Int32)
  case tooLarge(limit: Int)
}

/// A download request that appends the response body to a file as data arrives.
struct Transfer {
  private let descriptor: Int32
  private let start: Int
  private let rangeSize: Int?
  private let limit: Int
  private var size: Int
  /// The size of the whole file, if the server has reported it.
  private var totalSize: Int?
  private var hasAcceptedResponse = false

  private init(descriptor: Int32, start: Int, rangeSize: Int?, limit: Int) {
    self.descriptor = descriptor
    self.start = start
    self.rangeSize = rangeSize
    self.limit = limit
    size = start
  }

  /// Downloads a file, or only its next `rangeSize` bytes.
  ///
  /// - Returns: whether the file is now complete.
  /// - Throws: a `TransferFailure` or `CancellationError`; the bytes received so far stay in the file.
  static func fetch(
    _ url: URL, into path: String, rangeSize: Int? = nil, caFile: CAFile? = nil, idleTimeout: Int,
    limit: Int
  ) async throws -> Bool {
    let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o644)
    guard descriptor >= 0 else { throw TransferFailure.cannotWrite(errno) }
    defer { close(descriptor) }
    let start = Int(lseek(descriptor, 0, SEEK_END))
    guard start >= 0 else { throw TransferFailure.cannotWrite(errno) }
    // Disable compression, because checksums and ranges refer to the uncompressed bytes.
    let headers =
      ["Accept-Encoding: identity", "User-Agent: helix-infra"]
      + (rangeSize.map { ["Range: bytes=\(start)-\(start + $0 - 1)"] } ?? [])
    let request = HTTPGet(url: url, headers: headers, caFile: caFile, idleTimeout: idleTimeout)
    let isCancelled = Atomic(false)
    return try await withTaskCancellationHandler {
      try await blocking {
        Result {
          var transfer = Transfer(
            descriptor: descriptor, start: start, rangeSize: rangeSize, limit: limit)
          try request.run(
            isCancelled: { isCancelled.load(ordering: .relaxed) },
            receive: { try transfer.store($1, of: $0) })
          return transfer.isComplete
        }
      }.get()
    } onCancel: {
      isCancelled.store(true, ordering: .relaxed)
    }
  }

  /// Whether the file is complete.
  ///
  /// If the total size is unknown, the file is complete once the server returns fewer bytes than requested.
  private var isComplete: Bool {
    if let totalSize { return size >= totalSize }
    return rangeSize.map { size - start < $0 } ?? true
  }

  private mutating func store(_ bytes: [UInt8], of head: HTTPGet.ResponseHead)
    throws(TransferFailure)
  {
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

  /// Validates the response status and range, and determines the offset at which to write the body.
  private mutating func accept(_ head: HTTPGet.ResponseHead) throws(TransferFailure) {
    switch head.status {
    case 206:
      // The range has the form `bytes 0-99/1234`; the total may be `*`.
      guard rangeSize != nil, head.range.hasPrefix("bytes \(start)-") else { throw .staleRange }
      totalSize = head.range.split(separator: "/").last.flatMap { Int($0) }
    case 200:
      // A server without range support sends the whole file, so discard the partial download.
      guard ftruncate(descriptor, 0) == 0, lseek(descriptor, 0, SEEK_SET) == 0 else {
        throw .cannotWrite(errno)
      }
      (size, totalSize) = (0, 0)
    case 416 where start > 0: throw .staleRange
    case let code: throw .status(code)
    }
  }
}

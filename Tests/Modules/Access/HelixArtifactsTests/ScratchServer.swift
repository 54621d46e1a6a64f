import Foundation
import Synchronization

/// An HTTP request that the test server received.
struct Request: Sendable, Equatable {
  /// The path, still percent-encoded.
  let path: String
  let headers: [String: String]

  /// The first byte of the requested range; nil without a Range header.
  var start: Int? { bounds.map(\.first) }
  /// The last byte of the requested range.
  var end: Int { bounds?.last ?? .max - 1 }

  private var bounds: (first: Int, last: Int)? {
    let words = headers["range"]?.split { "=-".contains($0) } ?? []
    guard words.count == 3, words[0] == "bytes", let first = Int(words[1]),
      let last = Int(words[2])
    else { return nil }
    return (first, last)
  }
}

/// An HTTP response with optional injected faults.
struct Reply: Sendable {
  var status = "200 OK"
  var headers: [String] = []
  var body: [UInt8] = []
  /// The number of body bytes to send before closing the connection, or nil to send the whole body.
  var bodyByteLimit: Int?
  /// The chunk size and the pause between chunks, for a slow response.
  var throttle: (size: Int, pause: TimeInterval)?
  /// The delay before the response starts.
  var delay: TimeInterval = 0

  /// Returns a response with the whole file or the requested range.
  static func file(_ text: String, for request: Request) -> Reply {
    let bytes = Array(text.utf8)
    guard let range = request.start.map({ $0..<min(request.end + 1, bytes.count) }) else {
      return Reply(body: bytes)
    }
    let place = "Content-Range: bytes \(range.lowerBound)-\(range.upperBound - 1)/\(bytes.count)"
    return Reply(
      status: "206 Partial Content", headers: [place], body: Array(bytes[range]))
  }
}

/// A loopback HTTP server with responses defined by the test.
final class ScratchServer: Sendable {
  let port: UInt16
  private let socket: Int32
  private let receivedRequests = Mutex<[Request]>([])
  private let answer: @Sendable (Request) -> Reply

  var address: String { "http://127.0.0.1:\(port)" }
  /// All requests so far.
  var requests: [Request] { receivedRequests.withLock { $0 } }

  init(_ answer: @escaping @Sendable (Request) -> Reply) throws {
    self.answer = answer
    socket = Foundation.socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_addr.s_addr = UInt32(INADDR_LOOPBACK).bigEndian
    var length = socklen_t(MemoryLayout<sockaddr_in>.size)
    let socket = socket
    let isReady = withUnsafeMutablePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        bind(socket, $0, length) == 0 && listen(socket, 64) == 0
          && getsockname(socket, $0, &length) == 0
      }
    }
    guard isReady else { throw POSIXError(.EADDRINUSE) }
    port = UInt16(bigEndian: address.sin_port)
    Thread.detachNewThread { [weak self] in
      while true {
        let connection = accept(socket, nil, nil)
        guard connection >= 0 else { return }
        guard let self else {
          close(connection)
          return
        }
        Thread.detachNewThread { self.serve(connection) }
      }
    }
  }

  deinit { stop() }

  /// Stops accepting connections.
  func stop() {
    shutdown(socket, Int32(SHUT_RDWR))
  }

  private func serve(_ connection: Int32) {
    defer { close(connection) }
    guard let request = read(from: connection) else { return }
    receivedRequests.withLock { $0.append(request) }
    let reply = answer(request)
    Thread.sleep(forTimeInterval: reply.delay)
    let head =
      (["HTTP/1.1 \(reply.status)", "Content-Length: \(reply.body.count)", "Connection: close"]
      + reply.headers).map { $0 + "\r\n" }.joined() + "\r\n"
    guard send(Array(head.utf8)[...], to: connection) else { return }
    var rest = reply.body[..<(reply.bodyByteLimit ?? reply.body.count)]
    while !rest.isEmpty {
      let piece = rest.prefix(reply.throttle?.size ?? rest.count)
      guard send(piece, to: connection) else { return }
      rest = rest.dropFirst(piece.count)
      if let drip = reply.throttle { Thread.sleep(forTimeInterval: drip.pause) }
    }
  }

  private func read(from connection: Int32) -> Request? {
    var bytes: [UInt8] = []
    var byte: UInt8 = 0
    while !bytes.suffix(4).elementsEqual(Array("\r\n\r\n".utf8)) {
      guard bytes.count < 65_536, recv(connection, &byte, 1, 0) == 1 else { return nil }
      bytes.append(byte)
    }
    let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\r\n")
    let words = lines[0].split(separator: " ")
    let headers = lines.dropFirst().compactMap { line -> (String, String)? in
      let halves = line.split(separator: ":", maxSplits: 1)
      guard halves.count == 2 else { return nil }
      return (halves[0].lowercased(), halves[1].trimmingCharacters(in: .whitespaces))
    }
    return Request(
      path: String(words[1]), headers: Dictionary(headers, uniquingKeysWith: { $1 }))
  }

  private func send(_ bytes: ArraySlice<UInt8>, to connection: Int32) -> Bool {
    var rest = bytes
    while !rest.isEmpty {
      let count = rest.withUnsafeBytes {
        Foundation.send(connection, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
      }
      guard count > 0 else { return false }
      rest = rest.dropFirst(count)
    }
    return true
  }
}

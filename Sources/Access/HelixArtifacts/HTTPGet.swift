private import CLibCurl
internal import Foundation
internal import FoundationNetworking

/// A blocking GET request that uses libcurl.
///
/// libcurl reads `HTTPS_PROXY`, `http_proxy` and `NO_PROXY` from the environment.
///
/// `URLSession` is not used, because on Linux it accepts no CA file and reports an untrusted certificate as an unknown
/// error (swift-corelibs-foundation, EasyHandle.swift, `setCARootBundlePath`).
struct HTTPGet {
  let url: URL
  let headers: [String]
  let caFile: CAFile?
  /// The number of seconds to wait for data before the request times out.
  let idleTimeout: Int

  /// The status and the `Content-Range` of the final response.
  struct ResponseHead {
    var status = 0
    var range = ""
  }

  /// The state that the C callbacks share with `run`.
  private final class Receiver {
    var head = ResponseHead()
    var lastActivity = ContinuousClock.now
    /// The body bytes that `run` has not yet passed to its `receive` callback.
    var body: [UInt8] = []

    func parse(header line: String) {
      let words = line.split(whereSeparator: \.isWhitespace)
      if line.hasPrefix("HTTP/"), words.count > 1 {
        head = ResponseHead(status: Int(words[1]) ?? 0)
      }
      let name = "content-range:"
      if line.lowercased().hasPrefix(name) {
        head.range = line.dropFirst(name.count).trimmingCharacters(in: .whitespacesAndNewlines)
      }
    }
  }

  private static let isInitialized = curl_global_init(Int(CURL_GLOBAL_ALL)) == CURLE_OK

  /// Sends the request and passes the response body to `receive` in chunks.
  ///
  /// If the response is complete, `receive` is called at least once.
  ///
  /// - Throws: a `TransferFailure`, `CancellationError`, or the error of `receive`.
  func run(isCancelled: () -> Bool, receive: (ResponseHead, [UInt8]) throws -> Void) throws {
    guard Self.isInitialized, let multi = curl_multi_init(), let handle = curl_easy_init() else {
      throw Self.connectionFailure(CURLE_FAILED_INIT)
    }
    let receiver = Receiver()
    let list = headers.reduce(nil as UnsafeMutablePointer<curl_slist>?) {
      curl_slist_append($0, $1)
    }
    defer {
      curl_multi_remove_handle(multi, handle)
      curl_easy_cleanup(handle)
      curl_multi_cleanup(multi)
      curl_slist_free_all(list)
      withExtendedLifetime(receiver) {}
    }
    configure(handle, receiver)
    helix_curl_set_pointer(handle, CURLOPT_HTTPHEADER, list)
    curl_multi_add_handle(multi, handle)
    var count: Int32 = 0
    while true {
      guard !isCancelled() else { throw CancellationError() }
      guard curl_multi_perform(multi, &count) == CURLM_OK else {
        throw Self.connectionFailure(CURLE_FAILED_INIT)
      }
      if !receiver.body.isEmpty { try receive(receiver.head, receiver.body) }
      receiver.body.removeAll(keepingCapacity: true)
      guard count > 0 else { break }
      guard receiver.lastActivity.duration(to: .now) < .seconds(idleTimeout) else {
        throw Self.connectionFailure(CURLE_OPERATION_TIMEDOUT)
      }
      curl_multi_poll(multi, nil, 0, 50, nil)
    }
    let result = curl_multi_info_read(multi, &count)?.pointee.data.result ?? CURLE_FAILED_INIT
    guard result == CURLE_OK else { throw transferFailure(result, receiver.head) }
    try receive(receiver.head, [])
  }

  private func configure(_ handle: UnsafeMutableRawPointer, _ receiver: Receiver) {
    // Temporary strings are safe to pass here, because libcurl copies them.
    helix_curl_set_pointer(handle, CURLOPT_URL, url.absoluteString)
    helix_curl_set_number(handle, CURLOPT_NOSIGNAL, 1)
    // A redirect must not replace an encrypted connection with an unencrypted one.
    helix_curl_follow_redirects(handle, url.scheme?.lowercased() == "https" ? 0 : 1)
    if let caFile {
      helix_curl_set_pointer(handle, CURLOPT_CAINFO, caFile.path)
      helix_curl_set_pointer(handle, CURLOPT_PROXY_CAINFO, caFile.path)
    }
    for option in [CURLOPT_HEADERDATA, CURLOPT_WRITEDATA] {
      helix_curl_set_pointer(handle, option, Unmanaged.passUnretained(receiver).toOpaque())
    }
    helix_curl_set_callback(handle, CURLOPT_HEADERFUNCTION) { bytes, _, count, context in
      guard let context else { return 0 }
      let receiver = Unmanaged<Receiver>.fromOpaque(context).takeUnretainedValue()
      receiver.lastActivity = .now
      receiver.parse(
        header: String(decoding: UnsafeRawBufferPointer(start: bytes, count: count), as: UTF8.self))
      return count
    }
    helix_curl_set_callback(handle, CURLOPT_WRITEFUNCTION) { bytes, _, count, context in
      guard let context else { return 0 }
      let receiver = Unmanaged<Receiver>.fromOpaque(context).takeUnretainedValue()
      receiver.lastActivity = .now
      receiver.body.append(contentsOf: UnsafeRawBufferPointer(start: bytes, count: count))
      return count
    }
  }

  private func transferFailure(_ result: CURLcode, _ head: ResponseHead) -> TransferFailure {
    if result == CURLE_SSL_CACERT_BADFILE, let caFile { return .badCAFile(caFile) }
    let isRefusedRedirect = [CURLE_UNSUPPORTED_PROTOCOL, CURLE_TOO_MANY_REDIRECTS].contains(result)
    // The status may also come from a proxy's response to CONNECT.
    return head.status >= (isRefusedRedirect ? 300 : 400)
      ? .status(head.status) : Self.connectionFailure(result)
  }

  private static func connectionFailure(_ result: CURLcode) -> TransferFailure {
    let code: URLError.Code =
      switch result {
      case CURLE_COULDNT_RESOLVE_HOST: .cannotFindHost
      case CURLE_COULDNT_CONNECT, CURLE_COULDNT_RESOLVE_PROXY: .cannotConnectToHost
      case CURLE_OPERATION_TIMEDOUT: .timedOut
      case CURLE_PARTIAL_FILE, CURLE_RECV_ERROR, CURLE_GOT_NOTHING: .networkConnectionLost
      case CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CACERT_BADFILE: .serverCertificateUntrusted
      default: .unknown
      }
    let text = String(cString: curl_easy_strerror(result))
    return .connectionFailed(URLError(code, userInfo: [NSLocalizedDescriptionKey: text]))
  }
}

/// A file of trusted CA certificates, specified by an environment variable.
struct CAFile: Sendable {
  let variable: String
  let path: String

  /// Reads `CURL_CA_BUNDLE`, then `SSL_CERT_FILE`, as curl(1) does; returns nil if neither is set.
  init?(environment: [String: String]) {
    let isSet = { (name: String) in environment[name]?.isEmpty == false }
    guard let variable = ["CURL_CA_BUNDLE", "SSL_CERT_FILE"].first(where: isSet),
      let path = environment[variable]
    else { return nil }
    (self.variable, self.path) = (variable, path)
  }
}

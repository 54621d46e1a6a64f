internal import FoundationEssentials
internal import HelixHTTP
internal import HelixModel

/// Sends requests to the Linode API, with retries and rate limit handling.
///
/// See techdocs.akamai.com/linode-api/reference/rate-limits. The retryable responses are the same as in Linode's own
/// client (linodego, retries.go).
struct LinodeHTTP: Sendable {
  /// The maximum number of attempts for a request that fails with a server error.
  ///
  /// If there is no response, `maximumAttemptsWithoutResponse` applies instead. Both limits are low enough for
  /// cluster-autoscaler to receive the actual error within its 30 s timeout.
  private static let maximumAttempts = 4
  private static let maximumAttemptsWithoutResponse = 2
  /// The maximum total retry delay of one request, in seconds.
  ///
  /// After a 429 or "Linode busy." response, the number of retries is not limited, because large pools exceed the rate
  /// limit. Only this total delay applies.
  private static let maximumTotalDelay = 600.0

  private let base: URL
  private let token: SecretValue
  private let caFile: CAFile?
  private let connections = HTTPConnectionPool()

  /// Creates a client for a base URL.
  ///
  /// As in `LINODE_URL`, the API version at the end of the URL is optional.
  ///
  /// - Throws: a `Diagnostic` if the URL is invalid.
  init(_ address: String, token: SecretValue, caFile: CAFile?) throws(Diagnostic) {
    var text = address
    while text.hasSuffix("/") { text.removeLast() }
    if !text.hasSuffix("/v4"), !text.hasSuffix("/v4beta") { text += "/v4" }
    guard let url = URL(string: text), ["http", "https"].contains(url.scheme), url.host != nil
    else {
      throw Diagnostic(
        "LINODE_URL is not a valid HTTP or HTTPS URL",
        remedy: "set LINODE_URL to https://api.linode.com, or unset it")
    }
    base = url
    self.token = token
    self.caFile = caFile
  }

  /// Sends a request with retries, and returns the response body.
  ///
  /// - Throws: a `LinodeAPIError`, or `CancellationError`.
  func send(_ request: LinodeRequest) async throws -> Data {
    var waited = 0.0
    for attempt in 1... {
      let (data, response): (Data, HTTPResponseHead)
      do {
        (data, response) = try await sendOnce(request)
      } catch let refusal as LinodeAPIError {
        guard request.isIdempotent, attempt < Self.maximumAttemptsWithoutResponse else {
          throw refusal
        }
        try await Task.sleep(for: .seconds(Self.backoff(attempt)))
        continue
      }
      if (200..<300).contains(response.status) { return data }
      let refusal = Self.apiError(of: request, response, data)
      guard let pause = Self.retryDelay(after: refusal, response["Retry-After"], attempt),
        waited + pause < Self.maximumTotalDelay
      else { throw refusal }
      waited += pause
      try await Task.sleep(for: .seconds(pause))
    }
    throw CancellationError()
  }

  private func sendOnce(_ request: LinodeRequest) async throws -> (Data, HTTPResponseHead) {
    do {
      let (head, body) = try await Self.sendTrustingSystemCAs(message(for: request))
      return (Data(body), head)
    } catch let failure as HTTPFailure {
      try Task.checkCancellation()
      throw LinodeAPIError(
        request: request, status: nil, reasons: [.init(field: nil, reason: failure.reason)],
        isCertificateFailure: failure.isCertificateFailure)
    }
  }

  /// Falls back to the system's CAs, because the CA file may contain only the CA of a mirror.
  private static func sendTrustingSystemCAs(
    _ message: HTTPRequest
  ) async throws -> (head: HTTPResponseHead, body: [UInt8]) {
    do {
      return try await message.send()
    } catch let failure as HTTPFailure where failure.isCertificateFailure && message.caFile != nil {
      var message = message
      message.caFile = nil
      do { return try await message.send() } catch HTTPFailure.untrustedCertificate {
        throw failure
      }
    }
  }

  /// Returns the HTTP request, which follows no redirects because they could leak the token.
  private func message(for request: LinodeRequest) -> HTTPRequest {
    var url = base.appending(path: request.path)
    if !request.query.isEmpty { url.append(queryItems: request.query) }
    // Stay within cluster-autoscaler's 30 s timeout, except for creation requests, which can be slow.
    var message = HTTPRequest(
      url: url.absoluteString, caFile: caFile, idleTimeout: request.isIdempotent ? 12 : 60)
    message.method = request.method
    message.body = request.body.map { Array($0) }
    message.acceptsCompression = true
    if request.isIdempotent { message.connections = connections }
    message.headers.append("Content-Type: application/json")
    if let filter = request.filter { message.headers.append("X-Filter: \(filter)") }
    if !request.isAnonymous {
      let text = String(decoding: token.reveal(), as: UTF8.self).trimmingWhitespace
      message.headers.append("Authorization: Bearer \(text)")
    }
    return message
  }

  private static func apiError(
    of request: LinodeRequest, _ response: HTTPResponseHead, _ data: Data
  ) -> LinodeAPIError {
    struct Errors: Decodable { let errors: [LinodeAPIError.Reason] }
    let scopes = response["X-OAuth-Scopes"].flatMap { held in
      response["X-Accepted-OAuth-Scopes"].map { (held, $0) }
    }
    // Proxies return their errors as HTML, so decoding may fail.
    let reasons = (try? JSONDecoder().decode(Errors.self, from: data))?.errors ?? []
    return LinodeAPIError(
      request: request, status: response.status, reasons: reasons, scopes: scopes)
  }

  /// Returns the retry delay in seconds; nil if a retry is pointless or unsafe.
  static func retryDelay(
    after refusal: LinodeAPIError, _ retryAfter: String?, _ attempt: Int
  ) -> Double? {
    switch refusal.status {
    // These two were rejected before they had any effect, so a retry is always safe. Every response has `Retry-After`,
    // which is the rest of the rate limit's window. linodego also waits at most 30 s (client.go, `APIRetryMaxWaitTime`).
    case 429: return min(max(retryAfter.flatMap(Double.init) ?? backoff(attempt), 0.1), 30)
    case 400 where refusal.reasons.first?.reason == "Linode busy.": return backoff(attempt)
    case 408, 500, 502, 503, 504,
      // Linode's proxy returns 400 with an HTML body while the API is down.
      400 where refusal.reasons.isEmpty:
      return refusal.request.isIdempotent && attempt < maximumAttempts ? backoff(attempt) : nil
    default: return nil
    }
  }

  /// Returns the exponential backoff delay in seconds.
  private static func backoff(_ attempt: Int) -> Double { min(0.5 * Double(1 << attempt), 15) }
}

/// One request to Linode's API.
struct LinodeRequest: Sendable {
  var method = "GET"
  /// The path after the API version: `linode/instances`.
  var path: String
  var query: [URLQueryItem] = []
  /// The JSON value of the X-Filter header.
  var filter: String?
  var body: Data?
  /// Whether the request is sent without the token.
  var isAnonymous = false

  var isIdempotent: Bool { method != "POST" }
}

/// A failed Linode API request.
struct LinodeAPIError: Error {
  /// One entry in the `errors` array of an error response.
  struct Reason: Decodable {
    let field: String?
    let reason: String
  }

  let request: LinodeRequest
  /// The HTTP status, or nil if there was no response.
  ///
  /// A request without a response may still have taken effect.
  let status: Int?
  let reasons: [Reason]
  /// The token's OAuth scopes, and the scopes that the request requires.
  var scopes: (held: String, needed: String)?
  var isCertificateFailure = false

  /// Whether the request definitely had no effect.
  var hadNoEffect: Bool {
    guard let status, (400..<500).contains(status), status != 408 else { return false }
    // A 400 without error details comes from a proxy, so the request's effect is unknown.
    return status != 400 || !reasons.isEmpty
  }

  /// Whether another machine in the account already has the label.
  ///
  /// This matches the error text, as cluster-api-provider-linode does, because Linode has no error code for a duplicate
  /// label and `field` is optional.
  var isLabelTaken: Bool {
    status == 400 && reasons.contains { $0.reason.contains("must be unique") }
  }

  /// Whether Linode rejected the network interfaces of a new machine.
  ///
  /// The OpenAPI document does not specify this error, so any message that mentions interfaces is a match.
  var isInterfaceError: Bool {
    status == 400 && ["interface", "legacy"].contains { text.lowercased().contains($0) }
  }

  /// Whether the token lacks a required scope.
  ///
  /// Linode uses the same HTTP status for a missing scope and an invalid token (linode/linode-cli#142).
  var lacksScope: Bool { reasons.contains { $0.reason.contains("not authorized to use") } }

  var text: String {
    reasons.map { reason in
      reason.field.map { "\($0): \(reason.reason)" } ?? reason.reason
    }.joined(separator: "; ")
  }
}

extension LinodeAPIError {
  var diagnostic: Diagnostic {
    let call = "\(request.method) /\(request.path)"
    switch status {
    case nil where isCertificateFailure:
      return Diagnostic(
        "cannot verify the certificate of the Linode API", reason: "\(call): \(text)",
        remedy: "set SSL_CERT_FILE to a PEM file with the CA of your proxy, or install"
          + " ca-certificates; also check the clock")
    case nil:
      return Diagnostic(
        "the Linode API is unreachable", reason: "\(call): \(text)",
        remedy:
          "check that this machine can reach api.linode.com, and see https://status.linode.com")
    case 401 where !lacksScope:
      return Diagnostic(
        "Linode rejected the API token", reason: "\(call): \(text)",
        remedy: "create a token under API Tokens in Linode Cloud Manager, and store it in the"
          + " secret that linode.yaml names")
    case 401, 403:
      let held = scopes.map { "; token scopes: \($0.held); required: \($0.needed)" } ?? ""
      return Diagnostic(
        "the Linode API token is not authorized for this request",
        reason: "\(call): \(text)\(held)",
        remedy: "use a token with the scopes linodes:read_write and firewall:read_write")
    case let status? where (300..<400).contains(status):
      return Diagnostic(
        "the Linode API returned a redirect",
        reason: "\(call): redirects are not followed, to protect the token",
        remedy: "if LINODE_URL is set, point it directly at the API")
    case let status?:
      return Diagnostic(
        "a Linode API request failed",
        reason: "\(call): \(text.isEmpty ? "status \(status)" : text)")
    }
  }
}

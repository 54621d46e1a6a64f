internal import Foundation
internal import FoundationNetworking
internal import HelixModel

/// Sends requests to Linode's API, and waits where Linode asks for it.
///
/// techdocs.akamai.com/linode-api/reference/rate-limits; which answers may be asked for again is what
/// Linode's own client does (linodego, retries.go).
struct LinodeHTTP: Sendable {
  /// How often one request is sent, and how often when nothing answers.
  ///
  /// All of it together ends before cluster-autoscaler's own limit of 30 s, so that it learns the reason.
  private static let attempts = 4
  private static let silentAttempts = 2
  /// Seconds that one request may wait for its turn in all.
  private static let longestWait = 600.0

  private let base: URL
  private let token: SecretValue
  /// For requests without a body.
  ///
  /// When a server has closed a connection that is used again, libcurl sends the request once more, and
  /// Foundation cannot give it the body a second time: the request would hang until its time is up.
  private let session: URLSession

  /// The API at an address as `LINODE_URL` has it: with or without the version.
  ///
  /// - Throws: a `Diagnostic` when it is none.
  init(_ address: String, token: SecretValue) throws(Diagnostic) {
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
    session = Self.newSession()
  }

  private static func newSession() -> URLSession {
    URLSession(configuration: .ephemeral, delegate: NoRedirects(), delegateQueue: nil)
  }

  /// The answer's body.
  ///
  /// - Throws: a `LinodeRefusal`, or `CancellationError`.
  func send(_ request: LinodeRequest) async throws -> Data {
    var waited = 0.0
    for attempt in 1... {
      let (data, answer): (Data, HTTPURLResponse)
      do {
        (data, answer) = try await once(request)
      } catch let refusal as LinodeRefusal {
        guard request.isRepeatable, attempt < Self.silentAttempts else { throw refusal }
        try await Task.sleep(for: .seconds(Self.pause(attempt)))
        continue
      }
      if (200..<300).contains(answer.statusCode) { return data }
      let refusal = Self.refusal(of: request, answer, data)
      guard let pause = Self.pause(after: refusal, answer, attempt),
        waited + pause < Self.longestWait
      else { throw refusal }
      waited += pause
      try await Task.sleep(for: .seconds(pause))
    }
    throw CancellationError()
  }

  private func once(_ request: LinodeRequest) async throws -> (Data, HTTPURLResponse) {
    var url = base.appending(path: request.path)
    if !request.query.isEmpty { url.append(queryItems: request.query) }
    var message = URLRequest(url: url, cachePolicy: .reloadIgnoringLocalCacheData)
    message.httpMethod = request.method
    message.httpBody = request.body
    // cluster-autoscaler waits 30 s for an answer; a machine may take its time to be created.
    message.timeoutInterval = request.isRepeatable ? 12 : 60
    if !request.isAnonymous {
      message.setValue(
        "Bearer \(String(decoding: token.reveal(), as: UTF8.self))",
        forHTTPHeaderField: "Authorization")
    }
    message.setValue("application/json", forHTTPHeaderField: "Content-Type")
    message.setValue("helix-infra", forHTTPHeaderField: "User-Agent")
    message.setValue(request.filter, forHTTPHeaderField: "X-Filter")
    let session = request.body == nil ? session : Self.newSession()
    defer { if request.body != nil { session.finishTasksAndInvalidate() } }
    do {
      let (data, answer) = try await session.data(for: message)
      if let answer = answer as? HTTPURLResponse { return (data, answer) }
      throw URLError(.badServerResponse)
    } catch {
      try Task.checkCancellation()
      let reason = (error as? URLError).map { "\($0.localizedDescription) (\($0.code.rawValue))" }
      throw LinodeRefusal(
        request: request, status: nil, reasons: [.init(field: nil, reason: reason ?? "\(error)")])
    }
  }

  private static func refusal(
    of request: LinodeRequest, _ answer: HTTPURLResponse, _ data: Data
  ) -> LinodeRefusal {
    struct Errors: Decodable { let errors: [LinodeRefusal.Reason] }
    let scopes = answer.value(forHTTPHeaderField: "X-OAuth-Scopes").flatMap { held in
      answer.value(forHTTPHeaderField: "X-Accepted-OAuth-Scopes").map { (held, $0) }
    }
    // Answers of machines on the way are HTML.
    let reasons = (try? JSONDecoder().decode(Errors.self, from: data))?.errors ?? []
    return LinodeRefusal(
      request: request, status: answer.statusCode, reasons: reasons, scopes: scopes)
  }

  /// How many seconds to wait before asking again; nil when that is in vain or not safe.
  private static func pause(
    after refusal: LinodeRefusal, _ answer: HTTPURLResponse, _ attempt: Int
  ) -> Double? {
    let isBusy = refusal.reasons.first?.reason == "Linode busy."
    switch answer.statusCode {
    // These were turned away before anything was done.
    case 429,
      400 where isBusy:
      let asked = answer.value(forHTTPHeaderField: "Retry-After").flatMap(Double.init)
      return min(max(asked ?? pause(attempt), 0.1), 120)
    case 408, 500, 502, 503, 504,
      // Linode's proxy answers so, in HTML, while the API behind it is away.
      400 where refusal.reasons.isEmpty:
      return refusal.request.isRepeatable && attempt < attempts ? pause(attempt) : nil
    default: return nil
    }
  }

  /// Longer with each attempt.
  private static func pause(_ attempt: Int) -> Double { min(0.5 * Double(1 << attempt), 15) }
}

/// Linode's API redirects nobody, and the token would go along to wherever an answer leads.
private final class NoRedirects: NSObject, URLSessionTaskDelegate {
  func urlSession(
    _ session: URLSession, task: URLSessionTask,
    willPerformHTTPRedirection response: HTTPURLResponse, newRequest request: URLRequest,
    completionHandler: @escaping (URLRequest?) -> Void
  ) { completionHandler(nil) }
}

/// One request to Linode's API.
struct LinodeRequest: Sendable {
  var method = "GET"
  /// Below the version: `linode/instances`.
  var path: String
  var query: [URLQueryItem] = []
  /// What Linode selects by, as JSON: the header X-Filter.
  var filter: String?
  var body: Data?
  /// Whether the request is sent without the token.
  var isAnonymous = false

  /// Whether asking twice does what asking once does.
  var isRepeatable: Bool { method != "POST" }
}

/// An answer that is not what was asked for.
struct LinodeRefusal: Error {
  /// One entry of the `errors` that every refusal has.
  struct Reason: Decodable {
    let field: String?
    let reason: String
  }

  let request: LinodeRequest
  /// Nil when nothing was answered, so that nobody knows what was done.
  let status: Int?
  let reasons: [Reason]
  /// The scopes that the token has, and those that one would need.
  var scopes: (held: String, needed: String)?

  /// Whether the request was certainly not carried out.
  var isSettled: Bool {
    guard let status, (400..<500).contains(status), status != 408 else { return false }
    // A 400 without reasons is of a proxy.
    return status != 400 || !reasons.isEmpty
  }

  /// Labels of machines are unique in an account, and Linode has no other words for it.
  ///
  /// The field is optional, so only the text counts, as in cluster-api-provider-linode.
  var isLabelTaken: Bool {
    status == 400 && reasons.contains { $0.reason.contains("must be unique") }
  }

  /// Whether Linode rejected the network interfaces of a new machine.
  ///
  /// The OpenAPI document does not specify this error, so any mention of interfaces counts.
  var isAboutInterfaces: Bool {
    status == 400 && ["interface", "legacy"].contains { text.lowercased().contains($0) }
  }

  /// Linode reports a missing scope with the status of an invalid token (linode/linode-cli#142).
  var lacksScope: Bool { reasons.contains { $0.reason.contains("not authorized to use") } }

  var text: String {
    reasons.map { reason in
      reason.field.map { "\($0): \(reason.reason)" } ?? reason.reason
    }.joined(separator: "; ")
  }
}

extension LinodeRefusal {
  var diagnostic: Diagnostic {
    let call = "\(request.method) /\(request.path)"
    switch status {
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

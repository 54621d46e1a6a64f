import Foundation
import HelixHTTP
import HelixModel
import TestSupport
import Testing

@testable import HelixLinodeAPI

@Suite("connections to the Linode API", .timeLimit(.minutes(3)))
final class LinodeConnectionTests {
  /// Serves HTTPS, logs each request, and responds with the client's port.
  private static let handler = """
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        def do_GET(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
            with open("requests", "a") as log:
                print(f"{self.command} {self.path} {self.headers['Authorization']} {body}".strip(), file=log)
            if self.path == "/v4/silent":
                self.rfile.read()
            if self.path in ("/v4/silent", "/v4/dropped"):
                self.close_connection = True
                return
            port = str(self.client_address[1]).encode()
            self.send_response(307 if self.path == "/v4/moved" else 200)
            self.send_header("Location", "/v4/target")
            self.send_header("Content-Length", str(len(port)))
            self.end_headers()
            self.wfile.write(port)
        do_POST = do_GET
    """

  private let scratch: ScratchFolder
  private let server: HTTPSServer

  init() throws {
    scratch = try ScratchFolder()
    server = try HTTPSServer(handler: Self.handler, in: scratch)
  }

  private var requests: [Substring] {
    let log = try? String(contentsOfFile: scratch.file("requests"), encoding: .utf8)
    return (log ?? "").split(separator: "\n")
  }

  private func http(token: String = "token") throws -> LinodeHTTP {
    try LinodeHTTP(
      server.url, token: SecretValue(token),
      caFile: CAFile(environment: ["SSL_CERT_FILE": scratch.file("ca.pem")]))
  }

  private func boot(_ variable: String, _ file: String) async throws {
    let environment = ["LINODE_URL": server.url, variable: scratch.file(file)]
    try await LinodeClient(environment: environment, token: SecretValue("token"))
      .power(.boot, machine: 1)
  }

  @Test("trusts the CA file", arguments: ["SSL_CERT_FILE", "CURL_CA_BUNDLE"])
  func privateCA(variable: String) async throws {
    try await boot(variable, "ca.pem")
    #expect(requests == ["POST /v4/linode/instances/1/boot Bearer token {}"])
  }

  @Test(
    "sends nothing to a server that it cannot verify",
    arguments: [("UNUSED", "does not trust"), ("SSL_CERT_FILE", "missing.pem")])
  func untrustedServer(variable: String, reason: String) async throws {
    let why = await #expect(throws: Diagnostic.self) { try await boot(variable, "missing.pem") }
    #expect(why?.reason?.contains(reason) == true)
    #expect(why?.remedy?.text.hasPrefix("set SSL_CERT_FILE") == true)
    #expect(requests.isEmpty)
  }

  @Test("does not follow a redirect")
  func redirect() async throws {
    let why = await #expect(throws: LinodeAPIError.self) {
      try await http().send(LinodeRequest(path: "moved"))
    }
    #expect(why?.status == 307)
    #expect(requests == ["GET /v4/moved Bearer token"])
  }

  @Test("reuses a connection, but sends a POST only once if its response is lost")
  func connectionReuse() async throws {
    let http = try http()
    let port = try await http.send(LinodeRequest(path: "first"))
    #expect(try await http.send(LinodeRequest(path: "second")) == port)
    let why = await #expect(throws: LinodeAPIError.self) {
      try await http.send(LinodeRequest(method: "POST", path: "dropped", body: Data("{}".utf8)))
    }
    #expect(why?.hadNoEffect == false)
    #expect(requests.count == 3)
  }

  @Test("ignores a token's final line break, and refuses a token with two lines")
  func lineBreakInToken() async throws {
    _ = try await http(token: "token\r\n").send(LinodeRequest(path: "first"))
    await #expect(throws: LinodeAPIError.self) {
      try await http(token: "token\nX-Filter: {}").send(LinodeRequest(path: "second"))
    }
    #expect(requests == ["GET /v4/first Bearer token"])
  }

  @Test("stops waiting for a response when the task is cancelled")
  func cancellation() async throws {
    let http = try http()
    let request = LinodeRequest(method: "POST", path: "silent", body: Data())
    let task = Task { try await http.send(request) }
    while requests.isEmpty { try await Task.sleep(for: .milliseconds(20)) }
    task.cancel()
    await #expect(throws: CancellationError.self) { try await task.value }
  }
}

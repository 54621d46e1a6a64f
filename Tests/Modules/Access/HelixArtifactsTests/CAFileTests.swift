import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixArtifacts

@Suite("mirrors with a private CA", .timeLimit(.minutes(3)))
struct CAFileTests {
  /// Serves the current directory over HTTPS, and redirects `/plain/…` to HTTP.
  private static let handler = """
    class Handler(http.server.SimpleHTTPRequestHandler):
        def do_GET(self):
            if not self.path.startswith(("/plain/", "/moved/")):
                return super().do_GET()
            scheme = "http" if self.path.startswith("/plain/") else "https"
            self.send_response(302)
            self.send_header("Location", f"{scheme}://127.0.0.1:{server.server_port}{self.path[6:]}")
            self.send_header("Content-Length", "5")
            self.end_headers()
            self.wfile.write(b"moved")
    """

  private let scratch: ScratchFolder

  init() throws {
    scratch = try ScratchFolder()
    try scratch.write(checksumListText(), to: "\(k3s.release)/\(k3s.checksums)")
    try scratch.write(binary, to: "\(k3s.release)/\(k3s.file)")
  }

  private func download(_ environment: [String: String], from path: String = "") async throws
    -> String
  {
    let server = try HTTPSServer(handler: Self.handler, in: scratch)
    defer { withExtendedLifetime(server) {} }
    return try await ReleaseArtifactStore(
      origin: .mirror(server.url + path),
      cache: scratch.file("cache"), environment: environment
    ).file(of: k3s)
  }

  @Test(
    "trusts a mirror whose CA is in the CA file", arguments: ["SSL_CERT_FILE", "CURL_CA_BUNDLE"])
  func trustedMirror(variable: String) async throws {
    let path = try await download([variable: scratch.file("ca.pem")], from: "/moved")
    #expect(try String(contentsOfFile: path, encoding: .utf8) == binary)
  }

  @Test("rejects an untrusted mirror and suggests SSL_CERT_FILE")
  func untrustedMirror() async throws {
    let problem = try await requireDownloadError { try await download([:]) }
    #expect(problem.remedy?.text.hasPrefix("set SSL_CERT_FILE") == true, "\(problem)")
  }

  @Test("names the environment variable when the CA file is missing")
  func missingCAFile() async throws {
    let problem = try await requireDownloadError {
      try await download(["SSL_CERT_FILE": scratch.file("no")])
    }
    #expect(problem.remedy == "set SSL_CERT_FILE to a readable PEM file, or unset it")
  }

  @Test("a redirect to HTTP is refused")
  func redirectToHTTP() async throws {
    let problem = try await requireDownloadError {
      try await download(["SSL_CERT_FILE": scratch.file("ca.pem")], from: "/plain")
    }
    #expect(problem.reason?.contains("unencrypted URL") == true, "\(problem)")
  }
}

import Foundation
import HelixModel
import TestSupport
import Testing

@testable import HelixArtifacts

@Suite("mirrors with a private CA", .timeLimit(.minutes(3)))
struct CAFileTests {
  /// Serves the current directory over HTTPS, and redirects `/plain/…` to HTTP.
  private static let serverScript = """
    import http.server, ssl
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
    server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("ca.pem", "key.pem")
    server.socket = context.wrap_socket(server.socket, server_side=True)
    print(server.server_port, flush=True)
    server.serve_forever()
    """

  private let scratch: ScratchFolder

  init() throws {
    scratch = try ScratchFolder()
    try scratch.write(checksumListText(), to: "\(k3s.release)/\(k3s.checksums)")
    try scratch.write(binary, to: "\(k3s.release)/\(k3s.file)")
    let made = try run(
      script: """
        cd \(shellQuoted(scratch.path))
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=mirror \\
          -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out ca.pem
        """)
    try #require(made.status == 0, "\(made.all)")
  }

  private func download(_ environment: [String: String], from path: String = "") async throws
    -> String
  {
    let (process, output) = (Process(), Pipe())
    process.executableURL = URL(fileURLWithPath: "/usr/bin/python3")
    process.arguments = ["-c", Self.serverScript]
    process.currentDirectoryURL = URL(fileURLWithPath: scratch.path)
    process.standardOutput = output
    process.standardError = FileHandle.nullDevice
    try process.run()
    defer { kill(process.processIdentifier, SIGKILL) }
    let port = String(decoding: output.fileHandleForReading.availableData, as: UTF8.self)
    return try await ReleaseArtifactStore(
      origin: .mirror("https://127.0.0.1:\(port.trimmingWhitespace)\(path)"),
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
    #expect(problem.remedy?.hasPrefix("set SSL_CERT_FILE") == true, "\(problem)")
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

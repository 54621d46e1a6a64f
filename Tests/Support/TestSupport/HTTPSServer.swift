import Foundation
import Testing

/// A Python HTTPS server on loopback, which stops on deinitialization.
package final class HTTPSServer {
  package let url: String
  private let process = Process()

  /// Starts the server in a directory, and writes its self-signed certificate to `ca.pem` there.
  ///
  /// `handler` is Python code that defines the class `Handler`. It can use `http.server` and the variable `server`.
  package init(handler: String, in directory: ScratchFolder) throws {
    let request =
      "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=server"
      + " -addext subjectAltName=IP:127.0.0.1"
    let files = ["-keyout", directory.file("key.pem"), "-out", directory.file("ca.pem")]
    let made = try run("openssl", request.components(separatedBy: " ") + files)
    try #require(made.status == 0, "\(made.all)")
    let script = """
      import http.server, ssl
      \(handler)
      server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
      context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
      context.load_cert_chain("ca.pem", "key.pem")
      server.socket = context.wrap_socket(server.socket, server_side=True)
      print(server.server_port, end="", flush=True)
      server.serve_forever()
      """
    let output = Pipe()
    process.executableURL = URL(fileURLWithPath: "/usr/bin/python3")
    process.arguments = ["-c", script]
    process.currentDirectoryURL = URL(fileURLWithPath: directory.path)
    process.standardOutput = output
    process.standardError = FileHandle.nullDevice
    try process.run()
    let port = String(decoding: output.fileHandleForReading.availableData, as: UTF8.self)
    url = "https://127.0.0.1:\(port)"
  }

  deinit { kill(process.processIdentifier, SIGKILL) }
}

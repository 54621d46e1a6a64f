import Foundation
import HelixCluster
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("requests to the cluster on a host with a proxy")
struct DirectRequestTests {
  /// An HTTP server that also acts as the proxy; a proxied request has the full URL as its path.
  private static let server = """
    import http.server
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b"direct" if self.path == "/health" else b"proxied")
    server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
    print(server.server_port, flush=True)
    server.timeout = 60
    server.handle_request()
    """

  private static let clients = ["curl", "wget", "busybox"].filter {
    FileManager.default.isExecutableFile(atPath: "/usr/bin/\($0)")
  }

  @Test(
    "HTTP clients ignore proxies set in the environment or their config files", arguments: clients)
  func httpClientsBypassProxy(client: String) throws {
    let host = try ShellHost()
    let script = renderScript(
      """
      mkdir "$ROOT/only"
      ln -s /usr/bin/\(client) "$ROOT/only/\(client == "curl" ? "curl" : "wget")"
      ln -s "$(command -v timeout)" "$ROOT/only/timeout"
      \(ScriptLibrary.request)
      python3 -c \(shellQuoted(Self.server)) | {
        read -r port
        unset no_proxy NO_PROXY
        export HOME="$ROOT" http_proxy="http://127.0.0.1:$port"
        echo "proxy = $http_proxy" >"$HOME/.curlrc"
        echo "http_proxy = $http_proxy" >"$HOME/.wgetrc"
        PATH=$ROOT/only
        helix_request 20 "http://127.0.0.1:$port/health"
      }
      """)
    let result = try host.run(.run(script: script))
    #expect(result.output == "direct", "\(result.all)")
  }

  @Test("every kubectl call on a host sets NO_PROXY")
  func kubectlBypassesProxy() throws {
    let sources = repository.appending(path: "Sources")
    let call = #/(/k3s|binary\)|binary") kubectl |/kubectl "/#
    // The active-site check is exempt because it is stored on hosts and runs under systemd.
    for path in try FileManager.default.subpathsOfDirectory(atPath: sources.path)
    where (path.hasSuffix(".sh") || path.hasSuffix(".swift")) && !path.hasSuffix("/site-check.sh") {
      let text = try String(contentsOf: sources.appending(path: path), encoding: .utf8)
      guard text.contains("kubectl ") else { continue }
      for line in text.components(separatedBy: "\n") where line.contains("kubectl") {
        #expect(!line.contains(call) || line.contains("NO_PROXY='*'"), "\(path): \(line)")
      }
    }
  }
}

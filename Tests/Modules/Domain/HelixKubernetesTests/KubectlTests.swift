import HelixKubernetes
import HelixModel
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the shell function that runs kubectl")
struct KubectlTests {
  @Test(
    "passes on the input, output, errors and exit status, but not the debug log",
    arguments: ["sh", "bash", "busybox sh"], [0, 7])
  func withoutDebugLog(shell: String, status: Int32) throws {
    let host = try ShellHost()
    try host.program(
      "k3s", "\(launcherLog)\necho \"Warning: $NO_PROXY\" >&2\ncat\nexit \(status)")
    let result = try host.apply(
      renderScript("\(ScriptLibrary.kubectl)\nprintf manifest | helix_kubectl apply -f -"),
      in: shell)
    #expect(result.status == status)
    #expect(result.output == "manifest")
    #expect(result.errors == "Warning: *\n")
  }
}

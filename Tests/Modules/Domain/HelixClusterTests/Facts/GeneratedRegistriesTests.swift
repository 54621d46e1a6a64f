@testable import HelixCluster
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("the detection of a registries.yaml that helix-infra wrote")
struct GeneratedRegistriesTests {
  @Test(
    "needs the marker on the first line, and a setting",
    arguments: [
      ("# \(GeneratedFile.marker)\nconfigs:\n  a: {}\n", true),
      ("# \(GeneratedFile.marker)\n", false),
      ("configs:\n  a: {}\n# \(GeneratedFile.marker)\n", false), ("", false),
    ])
  func detection(text: String, isDetected: Bool) throws {
    let host = try ShellHost(relocating: ShellHost.systemDirectories)
    try host.write(text, to: "etc/rancher/k3s/registries.yaml")
    let state = try host.ask(K3sHostState.fact, after: "systemctl() { :; }")
    #expect(state.hasGeneratedRegistries == isDetected)
  }
}

@testable import HelixCluster
import HelixSpec
@testable import ResourceTestSupport
import Testing

@Suite("the comparison of files with the start time of k3s")
struct StartTimeTests {
  /// With a reported boot time of 1700000000, the true one is up to 1700000000.99.
  @Test(
    "a file is newer only if it cannot have been written before the start",
    arguments: [
      (1049, "1700000011.4", false), (1001, "1700000011.0", false), (1099, "1700000011.9", false),
      (1049, "1700000012.0", true), (1099, "1700000012.0", true),
    ])
  func newerFile(ticks: Int, modified: String, isNewer: Bool) throws {
    let host = try ShellHost(relocating: ShellHost.systemDirectories + ["/proc/"])
    try host.write("cpu 1 2 3 4\nbtime 1700000000\nprocesses 9\n", to: "proc/stat")
    try host.write(
      "7 (k3s server) S 1 7 7 0 -1 4194560 0 0 0 0 5 5 0 0 20 0 12 0 \(ticks) 4096 1\n",
      to: "proc/7/stat")
    try host.write("", to: "etc/rancher/k3s/config.yaml")
    try host.setModificationTime(of: "etc/rancher/k3s/config.yaml", to: "@\(modified)")
    let stubs = "systemctl() { printf '%s\\n' Id=k3s-agent.service ActiveState=active MainPID=7; }"
    let state = try host.ask(K3sHostState.fact, after: stubs)
    #expect(state.filesChangedSinceStart == (isNewer ? [K3sPaths.config] : []))
  }
}

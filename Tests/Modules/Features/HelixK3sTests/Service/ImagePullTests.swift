@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("image pulls after a restart")
struct ImagePullTests {
  private static let app = "ghcr.io/shop/web@sha256:4a5f"
  private static let containerdConfig = "var/lib/rancher/k3s/agent/etc/containerd/config.toml"

  /// Returns an agent whose pause image changes from `pause:1` to `newPause` at its first restart.
  ///
  /// `failing` is a shell pattern for the pulls that fail, as `RESTARTS/IMAGE`. `present` matches the node's images.
  private func scenario(
    newPause: String = "pause:1", key: String = "sandbox_image", failing: String,
    present: String = "pause:1", error: String = "connection refused"
  ) throws -> RestartScenario {
    let scenario = try RestartScenario()
    for restart in 1...3 {
      try scenario.setAPIState(RestartScenario.healthyConditions, afterRestart: restart)
    }
    try scenario.host.write("  \(key) = \"pause:1\"\n", to: Self.containerdConfig)
    try scenario.intercept(
      "systemctl",
      #"[ "$2" != restart ] || sed -i 's/pause:1/\#(newPause)/' "$ROOT/\#(Self.containerdConfig)""#)
    try scenario.intercept(
      "k3s",
      """
      case "$*" in
      *imageID*) printf %s 'sha256:77 \(Self.app) ghcr.io/shop/db@sha256:9c'; exit ;;
      crictl*' inspecti '*) case $5 in \(present)) exit 0 ;; esac; exit 1 ;;
      crictl*' pull '*)
        case $count/$5 in \(failing)) echo 'pulling image: \(error)' >&2; exit 1 ;; esac
        exit 0 ;;
      esac
      """)
    return scenario
  }

  @Test("rolls back a pause image that cannot be pulled", arguments: ["sandbox_image", "sandbox"])
  func wrongPauseImage(key: String) throws {
    let scenario = try scenario(newPause: "pause:2", key: key, failing: "*")
    let result = try scenario.applyConfigChange()
    #expect(result.status == 81 && result.output.contains("pause image pause:2"), "\(result.all)")
    #expect(try scenario.activeConfig == "old\n")
  }

  @Test("rolls back a canary that can no longer pull from a registry", arguments: ["pause:1", app])
  func wrongMirror(image: String) throws {
    let scenario = try scenario(failing: "1/\(image)")
    let result = try scenario.applyConfigChange(watch: 10)
    #expect(result.status == 81, "\(result.all)")
    let state = try scenario.host.files(below: ["var/lib/helix-infra"])
    #expect(state["var/lib/helix-infra/k3s-taken-back"]?.contains("longer pull \(image)") == true)
    #expect(!state.keys.contains { $0.hasSuffix(".images") })
  }

  @Test("a rate limit causes a rollback only if the node lacks its pause image")
  func rateLimit() throws {
    let error = "unexpected status from HEAD request: 429 Too Many Requests"
    for (pause, isKept) in [("pause:1", true), ("pause:2", false)] {
      let scenario = try scenario(newPause: pause, failing: "1/*", error: error)
      let result = try scenario.applyConfigChange(watch: 10)
      #expect(result.status == (isKept ? 0 : 81), "\(result.all)")
    }
  }

  @Test("compares with the pulls from before an interrupted change")
  func interruptedChange() throws {
    let scenario = try scenario(failing: "[12]/*")
    try scenario.setAPIState("", from: 5)
    #expect(try scenario.applyConfigChange(watch: 10).status == 86)
    try scenario.setAPIState(RestartScenario.healthyConditions, from: 5)
    #expect(try scenario.applyConfigChange(to: "newer\n", watch: 10).status == 81)
    #expect(try scenario.activeConfig == "old\n")
  }

  @Test(
    "keeps a change if pulls failed before it, or only the replaced pause image is unavailable",
    arguments: [("*", "pause:[12]"), ("*", "none"), ("1/pause:1", "pause:1")])
  func unrelatedFailures(failing: String, present: String) throws {
    let scenario = try scenario(newPause: "pause:2", failing: failing, present: present)
    let result = try scenario.applyConfigChange(watch: 10)
    #expect(result.status == 0, "\(result.all)")
  }

  @Test("pulls one image of each registry, and only on a watched canary", arguments: [0, 10])
  func sampledImages(watch: Int) throws {
    let scenario = try scenario(failing: "none")
    #expect(try scenario.applyConfigChange(watch: watch).status == 0)
    #expect(try scenario.host.calls.count { $0.hasPrefix("crictl") } == (watch == 0 ? 0 : 4))
  }
}

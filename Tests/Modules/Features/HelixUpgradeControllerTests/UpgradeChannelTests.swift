import HelixModel
import HelixPlan
import HelixSpec
@testable import HelixUpgradeController
@testable import ResourceTestSupport
import TestSupport
import Testing

/// Runs the pre-upgrade scripts for release channels in a real shell, with a k3s stub.
@Suite("upgrade channel scripts")
struct UpgradeChannelTests {
  private static let channel = "https://example.org/v1.30"
  private static let location = SourceLocation(file: "inventory/cluster.yaml", line: 9, column: 3)
  /// The status row of an UpgradePlan with a resolved channel.
  ///
  /// Tests append the resolved version.
  private static let resolvedStatusPrefix = "\(channel)||True|Channel|"
  private let host: ShellHost

  init() throws { host = try ShellHost() }

  private func scripts(_ role: K3sNodeRole = .server) -> UpgradeScripts {
    UpgradeScripts(
      plan: UpgradePlanObject(
        role: role, target: .channel(Self.channel), spec: .init(location: Self.location),
        registry: nil, release: nil, taints: []))
  }

  @Test(
    "fails if the channel's version is a downgrade, skips a minor version or cannot be checked",
    arguments: [
      ("v1.30.4-k3s1", "master-1 v1.29.15+k3s1", nil),
      ("v1.30.4-k3s1", "master-1 v1.30.4+k3s1", nil),
      (
        "v1.30.4-k3s1", "master-1 v1.30.1+k3s1\nworker-1 v1.28.1+k3s1",
        "would skip a minor version: worker-1 runs"
      ),
      ("v1.30.4-k3s1", "master-1 v1.30.5+k3s1", "would be a downgrade: master-1 runs"),
      ("v1.30.4-k3s1", "master-1 v1.31.1+k3s1", "would be a downgrade: master-1 runs"),
      ("v1.30.4-rc1-k3s1", "master-1 v1.30.4+k3s1", "would be a downgrade: master-1 runs"),
      ("v1.30.4-k3s1", "master-1 v1.30.4+k3s2", "would be a downgrade: master-1 runs"),
      ("v1.30.4-k3s1", "master-1 v1.30.4-rc2+k3s1", nil),
      ("v1.30.4-k3s1", "master-1 ", "which is not a k3s version"),
      ("latest", "master-1 v1.29.15+k3s1", "which is not a k3s version"),
      (
        "", "master-1 v1.29.15+k3s1", "the controller has not resolved the channel to a k3s version"
      ),
      ("v1.30.4-k3s1", "", "returned no nodes"),
      ("v1.30.4-k3s1", "fails", "cannot read the k3s versions"),
    ] as [(String, String, String?)])
  func validatesVersion(_ latest: String, _ nodes: String, _ expectedError: String?) throws {
    let answer = nodes == "fails" ? "exit 1" : "printf '%s\\n' '\(nodes)'"
    try host.program(
      "k3s",
      """
      case "$*" in
      *' get plans.'*) printf %s '\(Self.resolvedStatusPrefix)\(latest)' ;;
      *' get nodes '*) \(nodes.isEmpty ? "exit 0" : answer) ;;
      esac
      """)
    let result = try host.run(scripts().checkChannel)
    #expect((result.status == 0) == (expectedError == nil), "\(result.errors)")
    #expect(result.errors.contains(expectedError ?? ""), "\(result.errors)")
  }

  /// Runs an instruction, and returns its kubectl calls other than `get`.
  private func mutatingCalls(_ instruction: Instruction, status: Int32 = 0) throws -> [String] {
    let result = try host.run(instruction)
    #expect(result.status == status, "\(result.errors)")
    return try host.calls.filter { !$0.contains(" get ") }.map {
      $0.replacing("kubectl --request-timeout=20s ", with: "")
    }
  }

  /// Status rows of an UpgradePlan that has not resolved the channel yet.
  static let unresolvedStatuses = [
    "", "https://example.org/v1.29||True|Channel|v1.29.15-k3s1", "||True|Version|v1.29.15-k3s1",
    "\(channel)|true|True|Channel|v1.29.15-k3s1", "\(channel)||True|Version|v1.29.15-k3s1",
    "\(channel)||False|Error|v1.29.15-k3s1", "\(channel)||||v1.29.15-k3s1",
    "\(channel)||True|Channel|",
  ]

  @Test(
    "pauses all server upgrades until the release channel is resolved to a version",
    arguments: unresolvedStatuses
  )
  func waitsForChannelResolution(_ row: String) throws {
    try host.program(
      "k3s",
      """
      case "$*" in
      *' get plans.'*channel*latestVersion*) printf %s '\(row)' ;;
      *' get nodes '*) printf '%s\\n' 'master-1|v1.29.15+k3s1|old||True|master-1||' \\
        'master-2|v1.29.1+k3s2|old||True|master-2||' ;;
      esac
      """)
    // master-1 runs the previously resolved version, but is also put on hold because the target version is unknown.
    let held = try mutatingCalls(scripts().labelNodes).filter { $0.hasPrefix("label") }
    #expect(
      held
        == (1...2).map {
          "label node master-\($0) --overwrite plan.upgrade.cattle.io/server-plan=disabled"
        })
    #expect(try host.run(.wait(scripts().untilPlanIsProcessed)).status == 1)
    #expect(try host.run(.wait(scripts().untilUpgraded("master-1", within: 9))).status == 1)
    #expect(try host.run(scripts().checkChannel).status == 1)
  }

  @Test("labels up-to-date servers as upgraded after the channel is resolved")
  func releasesUpgradedServers() throws {
    try host.program(
      "k3s",
      """
      case "$*" in
      *' get plans.'*channel*latestVersion*) printf %s '\(Self.resolvedStatusPrefix)v1.30.4-k3s1' ;;
      *' get nodes '*) printf '%s\\n' \\
        'master-1|v1.30.4+k3s1|disabled|server-plan|True|master-1|true|' \\
        'master-2|v1.29.1+k3s2|disabled|server-plan|True|master-2||' ;;
      esac
      """)
    #expect(try host.run(.wait(scripts().untilPlanIsProcessed)).status == 0)
    let calls = try mutatingCalls(scripts().labelNodes)
    #expect(calls.count == 2, "\(calls)")
    #expect(calls.first?.hasPrefix("label node master-1 --overwrite") == true)
    #expect(calls.first?.hasSuffix("=disabled") == false)
    #expect(calls.last == "annotate node master-1 helix.infra/holds-plan-")
  }

  @Test(
    "waits for a server to be uncordoned only if the controller cordoned it",
    arguments: [("", true), ("open", false)])
  func waitsForUncordon(_ before: String, _ isDone: Bool) throws {
    try host.program(
      "k3s",
      """
      case "$*" in
      *latestHash*labels*unschedulable*before-upgrade*) printf %s 'hash|hash|true|\(before)' ;;
      *) exit 1 ;;
      esac
      """)
    let result = try host.run(.wait(scripts().untilDone("master-1")))
    #expect((result.status == 0) == isDone, "\(result.output)")
  }

  @Test(
    "forces the controller to poll a new release channel, then removes the pending-poll annotation",
    arguments: [true, false])
  func pollsNewChannel(_ isPollPending: Bool) throws {
    try host.program(
      "k3s", "case \"$*\" in *' get plans.'*) printf %s '\(isPollPending ? "true" : "")' ;; esac")
    let calls = try mutatingCalls(scripts().pollChannel)
    let plan = "-n system-upgrade"
    #expect(
      calls
        == (isPollPending
          ? [
            "\(plan) patch plans.upgrade.cattle.io server-plan --subresource=status --type=merge -p"
              + #" {"status":{"conditions":[]}}"#,
            "\(plan) annotate plans.upgrade.cattle.io server-plan helix.infra/channel-unasked-",
          ] : []))
  }
}

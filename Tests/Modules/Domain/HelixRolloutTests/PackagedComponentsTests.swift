import Foundation
import HelixCluster
@testable import HelixK3s
import HelixModel
import HelixPlan
import HelixRollout
@testable import ResourceTestSupport
import TestSupport
import Testing

/// The stubbed API rows have the format that kubectl 1.34 prints for the script's templates.
@Suite("the script that checks packaged components")
struct PackagedComponentsTests {
  private static let manifests = "var/lib/rancher/k3s/server/manifests"
  /// The SHA-256 of an empty manifest.
  private static let checksum = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
  private static let complete: String =
    "generation: 1, seen: 1, wanted: 1, all: 1, updated: 1, available: 1"
  private static let availableRow = workload(complete)
  private static let unavailableRow = workload(
    "generation: 2, seen: 2, wanted: 1, all: 1, updated: 1")

  private static func workload(
    _ state: String, kind: String = "Deployment", name: String = "coredns"
  ) -> String {
    "workload|" + StateRow.workload("\(kind)/kube-system/\(name)", state)
  }

  private let host: ShellHost
  private let components = PackagedComponents(on: "master-1")

  init() throws {
    host = try ShellHost()
    try host.write("1000.00 0\n", to: "uptime")
    try host.write("", to: "\(Self.manifests)/coredns.yaml")
    // Each sleep advances the clock by 100 seconds. After the second sleep, the API returns the file `later`.
    try host.program(
      "sleep",
      """
      read -r now _ <"$ROOT/uptime"; echo "$((${now%.*} + 100)).00 0" >"$ROOT/uptime"
      [ "${now%.*}" -lt 1100 ] || [ ! -e "$ROOT/later" ] || mv "$ROOT/later" "$ROOT/api"
      """)
    try host.program("systemctl", "case \"$*\" in\n\(StartedKubelet.systemctl)\nesac")
    try host.program(
      "k3s",
      """
      case "$*" in
      *' get nodes '*) sed -n 's/^version|//p' "$ROOT/api" ;;
      *' get deployments,'*) sed -n 's/^workload|//p' "$ROOT/api" ;;
      *' logs job/'*) sed -n 's/^log|//p' "$ROOT/api" ;;
      *' get '*) for row; do :; done; row=${row#*\\}}; sed "/^${row%%|*}|/!d" "$ROOT/api" ;;
      *) exit 1 ;;
      esac
      """)
  }

  private func setAPIResponse(_ rows: [String], to file: String = "api") throws {
    let addons = ["coredns", "traefik"].map { "addon|\($0)|\(Self.checksum)" }
    try host.write((addons + rows).joined(separator: "\n") + "\n", to: file)
  }

  private func run(_ instruction: Instruction) throws -> ProcessResult {
    let script = try #require(instruction.script)
    return try host.apply([
      .run(script: script.replacingBytes("/proc/uptime", with: host.path("uptime")))
    ])
  }

  private func recordBaseline(_ rows: String...) throws {
    try setAPIResponse(rows)
    let result = try run(components.recordBaseline)
    try #require(result.status == 0, "\(result.all)")
  }

  private func runCheck(_ rows: String...) throws -> ProcessResult {
    if rows.isEmpty { try host.remove("api") } else { try setAPIResponse(rows) }
    let id = StepID(ResourceAddress(host: "master-1", kind: ComponentCheck.kind), "check")
    return try run(components.check(id).instructions[0])
  }

  private var isPending: Bool { (try? host.read("var/lib/helix-infra/k3s-components")) != nil }

  @Test("reports the failing pod and the cause, and fails until the component is repaired")
  func imageCannotBePulled() throws {
    try recordBaseline(Self.availableRow)
    let failed = try runCheck(
      Self.unavailableRow, "pod|coredns-5d7-x2k|worker-1|Pending|False|||    ErrImagePull not found"
    )
    #expect(failed.status == 1 && isPending)
    #expect(failed.output.contains("coredns-5d7-x2k on worker-1: ErrImagePull not found"))
    #expect(try host.ask(K3sHostState.fact).hasPendingComponentCheck)
    try recordBaseline(Self.unavailableRow)
    #expect(try runCheck(Self.unavailableRow).status == 1)
    #expect(try runCheck(Self.availableRow).status == 0)
    #expect(!isPending)
  }

  @Test(
    "does not count an outdated replica as available",
    arguments: [
      "generation: 2, seen: 1, wanted: 1, all: 1, updated: 1, available: 1",
      "generation: 2, seen: 2, wanted: 1, all: 2, updated: 1, available: 1",
    ])
  func oldReplica(state: String) throws {
    try recordBaseline(Self.availableRow)
    #expect(try runCheck(Self.workload(state)).status == 1)
  }

  @Test(
    "requires all replicas to be available, or only one if some were unavailable before",
    arguments: [
      (3, "updated: 3, available: 2", 1), (2, "updated: 1, available: 1", 0),
      (2, "updated: 3", 1), (2, "available: 2", 1),
      (3, "available: 3, strategy: OnDelete", 0), (3, "available: 2, strategy: OnDelete", 1),
      (2, "available: 2, strategy: OnDelete", 0),
    ])
  func availableReplicas(availableBefore: Int, after: String, status: Int) throws {
    func row(_ state: String) -> String {
      Self.workload("generation: 1, seen: 1, wanted: 3, all: 3, \(state)", kind: "DaemonSet")
    }
    try recordBaseline(row("updated: 3, available: \(availableBefore)"))
    #expect(try Int(runCheck(row(after)).status) == status)
  }

  @Test(
    "waits until k3s has written and applied the component's manifest", arguments: [true, false])
  func waitsForManifest(isWritten: Bool) throws {
    try recordBaseline(Self.availableRow)
    let file = "\(Self.manifests)/coredns.yaml"
    if isWritten {
      try host.write("new", to: file)
    } else {
      try host.setModificationTime(of: file, to: "2000-01-01")
    }
    try setAPIResponse([Self.unavailableRow], to: "later")
    #expect(try runCheck(Self.availableRow).status == 1)
  }

  @Test("ignores components that were already unavailable or are now disabled")
  func ignoresUnavailableOrDisabled() throws {
    try recordBaseline(Self.unavailableRow)
    #expect(try runCheck(Self.unavailableRow).status == 0)
    try recordBaseline(Self.availableRow)
    try host.remove("\(Self.manifests)/coredns.yaml")
    #expect(try runCheck(Self.unavailableRow).status == 0)
  }

  @Test("leaves the component check pending if the API does not respond")
  func staysPendingWithoutAPI() throws {
    try recordBaseline(Self.availableRow)
    #expect(try runCheck().status == 3)
    #expect(isPending)
  }

  @Test(
    "an unfinished Traefik install Job fails the check only after all servers are upgraded",
    arguments: [true, false])
  func requiresTraefikJob(isLastServer: Bool) throws {
    try host.write("", to: "\(Self.manifests)/traefik.yaml")
    let traefik = Self.workload(Self.complete, name: "traefik")
    try recordBaseline(traefik, "chart|traefik|1", "job|helm-install-traefik|a|1")
    let result = try runCheck(
      traefik, "chart|traefik|2", "job|helm-install-traefik|b|", "version|new",
      isLastServer ? "version|new" : "version|old",
      "log|Error: failed to fetch https://10.43.0.1:443/static/charts/traefik.tgz : 404 Not Found")
    #expect(result.status == (isLastServer ? 1 : 0))
    #expect(result.output.contains("helm-install-traefik has not completed") == isLastServer)
  }

  @Test(
    "a complete Job of Traefik counts only if the newest release is deployed, or had failed before",
    arguments: [("deployed", "deployed", 0), ("deployed", "failed", 1), ("failed", "failed", 0)])
  func failedRelease(before: String, after: String, status: Int32) throws {
    try host.write("", to: "\(Self.manifests)/traefik.yaml")
    let traefik = Self.workload(Self.complete, name: "traefik")
    try recordBaseline(
      traefik, "chart|traefik|1", "job|helm-install-traefik|a|1", "release|traefik|9|\(before)")
    let result = try runCheck(
      traefik, "chart|traefik|2", "job|helm-install-traefik|b|1", "release|traefik|10|\(after)",
      "release|traefik|9|\(before)")
    #expect(result.status == status, "\(result.all)")
    #expect(result.output.contains("the Helm release is failed") == (status == 1))
  }
}

import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("component flags that are not in the k3s binary")
struct ComponentFlagTests {
  /// Flag names that k8s.io/apiserver builds at run time (pkg/server/options/audit.go).
  private static let generatedFlags = ["log", "webhook"].flatMap { backend in
    [
      "mode", "batch-buffer-size", "batch-max-size", "batch-max-wait", "batch-throttle-burst",
      "batch-throttle-enable", "batch-throttle-qps", "truncate-enabled", "truncate-max-batch-size",
      "truncate-max-event-size",
    ].map { "audit-\(backend)-\($0)" }
  }

  /// Flags that cAdvisor and the controller manager register with underscores.
  private static let underscoredFlags = [
    "application-metrics-count-limit", "boot-id-file", "container-hints", "enable-load-reader",
    "event-storage-age-limit", "event-storage-event-limit", "global-housekeeping-interval",
    "housekeeping-interval", "log-cadvisor-usage", "machine-id-file",
    "storage-driver-buffer-duration", "storage-driver-db", "storage-driver-host",
    "storage-driver-password", "storage-driver-secure", "storage-driver-table",
    "storage-driver-user", "concurrent-rc-syncs",
  ]

  private func plan(_ names: [String]) throws -> Plan {
    let list = names.map { "\($0)=1" }.joined(separator: ",")
    var scenario = try K3sScenario("server master-1 server", "config kubelet-arg [\(list)]")
    try scenario.setConfig(of: "master-1", adding: "node-ip: 192.0.2.11")
    let host = try ShellHost()
    try host.write(
      "max-pods" + Self.underscoredFlags.joined().replacing("-", with: "_"),
      to: "var/lib/rancher/k3s/data/current/bin/k3s")
    let requests = try scenario.cluster.desired(hosts: ["master-1"]).requiredFacts["master-1"]
    let request = try #require(requests?.first { $0.id.rawValue == "k3s-arguments" })
    scenario.answers["master-1/k3s-arguments"] = try host.run(.run(script: request.command)).output
    return try scenario.plan()
  }

  @Test("accepts flags with generated names and flags registered with underscores")
  func acceptsValidFlags() throws {
    let names = Self.generatedFlags + Self.underscoredFlags
    let plan = try plan(names)
    #expect(names.count == 38)
    #expect(plan.refusals == [] && plan.warnings == [] && plan.restartedHosts == ["master-1"])
  }

  @Test("warns about an unknown flag and suggests a similar name")
  func warnsAboutUnknownFlag() throws {
    let plan = try plan(["max-podz"])
    #expect(plan.refusals == [] && plan.restartedHosts == ["master-1"])
    #expect(plan.warnings.first?.remedy?.text.contains("max-pods") == true)
  }
}

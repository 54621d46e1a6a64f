import Foundation
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import Testing

@Suite("hosts with an unsupported layout")
struct UnsupportedLayoutTests {
  /// A setting on a host; `properties` has the format of `systemctl show`.
  struct Source: Sendable, CustomTestStringConvertible {
    var key: String
    var files: [String: String] = [:]
    var properties = ""
    /// The file or unit that the refusal must name.
    var origin: String

    var testDescription: String { (files.values.joined() + properties).debugDescription }
  }

  private static let config = "etc/rancher/k3s/config.yaml"
  private static let password = "canary-password"
  private static let database = "mysql://k3s:\(password)@tcp(db:3306)/k3s"
  private static let environmentFile = "EnvironmentFiles=$ROOT/etc/k3s.env (ignore_errors=yes)\n"

  private static func execStartProperty(_ flags: String) -> String {
    "ExecStart={ path=/usr/local/bin/k3s ; argv[]=/usr/local/bin/k3s server \(flags) ;"
      + " ignore_errors=no ; start_time=[n/a] ; stop_time=[n/a] ; pid=0 ; code=(null) ; status=0/0 }\n"
  }

  private static func configSource(_ key: String, _ text: String) -> Source {
    Source(key: key, files: [config: text], origin: "config.yaml")
  }

  private static func unitSource(_ key: String, _ properties: String) -> Source {
    Source(key: key, properties: properties, origin: "k3s.service")
  }

  static let sources: [Source] = [
    configSource("datastore-endpoint", "datastore-endpoint: \(database)\n"),
    configSource("datastore-endpoint", "datastore-endpoint: >-\n  \(database)\n"),
    configSource("disable-etcd", "\"disable-etcd\": yes # control plane only\r\n"),
    configSource("disable-apiserver", "{\"debug\": true, \"disable-apiserver\": true}\n"),
    configSource("disable-agent", "disable-agent: true"),
    configSource("data-dir", "\u{FEFF}data-dir: '/srv/k3s'\n"),
    Source(
      key: "data-dir", files: ["\(config).d/50-disk.YML": "data-dir: /srv/k3s\n"],
      origin: "50-disk.YML"),
    unitSource("data-dir", execStartProperty("-d /srv/k3s")),
    unitSource("data-dir", execStartProperty("--data-dir=/srv/k3s")),
    unitSource(
      "disable-etcd", execStartProperty("--disable-etcd --server https://192.0.2.11:6443")),
    unitSource("datastore-endpoint", execStartProperty("--datastore-endpoint \(database)")),
    unitSource("config", execStartProperty("--config /srv/k3s.yaml")),
    unitSource("datastore-endpoint", "Environment=A=b K3S_DATASTORE_ENDPOINT=\(database)\n"),
    unitSource(
      "disable-etcd",
      execStartProperty("$FLAGS") + "Environment=\"FLAGS=--debug --disable-etcd\" A=b\n"),
    Source(
      key: "datastore-endpoint", files: ["etc/k3s.env": "K3S_DATASTORE_ENDPOINT='\(database)'\n"],
      properties: environmentFile, origin: "k3s.env"),
    Source(
      key: "data-dir", files: ["etc/k3s.env": "K3S_DATA_DIR=/srv/k3s\n"],
      properties: environmentFile, origin: "k3s.env"),
  ]

  /// Returns a scenario with three servers and an agent, in which `host` has no data in the default directory.
  private func scenario(
    _ source: Source, on host: String = "master-2", activity: String = "active",
    _ extraLines: String = ""
  ) throws -> K3sScenario {
    var scenario = try K3sScenario(
      "server master-1 server", "server master-2 server", "server master-3 server",
      "agent worker-1 agent", extraLines)
    for member in scenario.cluster.hosts {
      try scenario.setConfig(of: member.name.rawValue, adding: "node-ip: \(member.address)")
    }
    let service = host.hasPrefix("master") ? "k3s" : "k3s-agent"
    scenario.answers["\(host)/k3s-state"] = "unit \(service) \(activity) enabled\n"
    try scenario.setHostFiles(of: host, source.files, properties: source.properties)
    return scenario
  }

  @Test(
    "refuses a server with an unsupported setting, wherever it is configured", arguments: sources)
  func refusesUnsupportedSetting(source: Source) throws {
    var scenario = try scenario(source)
    let state = try #require(scenario.answers["master-2/k3s-state"])
    #expect(!state.contains(Self.password))
    for activity in ["active", "inactive"] {
      scenario.answers["master-2/k3s-state"] = state.replacing(
        "k3s active", with: "k3s \(activity)")
      let plan = try scenario.plan()
      let refusal = try #require(plan.refusals.first)
      #expect(refusal.summary.contains(source.key) && refusal.summary.contains(source.origin))
      #expect(plan.refusals.count == 1 && plan.graph.steps.isEmpty)
    }
  }

  @Test("refuses to create a cluster if a server excluded by --limit has a different data-dir")
  func noSecondCluster() throws {
    var scenario = try K3sScenario(
      "server master-1 fresh", "server master-2 fresh", "limit master-1")
    try scenario.setHostFiles(of: "master-2", [Self.config: "data-dir: /srv/k3s\n"])
    #expect(try scenario.plan().graph.steps.isEmpty)
  }

  @Test(
    "accepts settings that neither move k3s data nor disable a server component",
    arguments: [
      configSource("", "disable-etcd: false\ndatastore-endpoint: ''\n# data-dir: /srv/k3s\n"),
      configSource("", "data-dir: $ROOT/var/lib/rancher/k3s/\netcd-arg:\n  - data-dir=/srv\n"),
      unitSource(
        "", execStartProperty("--config $ROOT/\(config) --kubelet-arg --config=/etc/kubelet.yaml")),
      Source(
        key: "",
        files: [config: "disable-etcd: true\n", "\(config).d/a.yaml": "disable-etcd: no\n"],
        origin: ""),
      Source(key: "", files: ["\(config).d/a.yaml.bak": "disable-etcd: true\n"], origin: ""),
    ])
  func acceptsHarmlessSettings(source: Source) throws {
    var scenario = try K3sScenario("server master-1 server")
    try scenario.setConfig(of: "master-1", adding: "node-ip: 192.0.2.11")
    try scenario.setHostFiles(of: "master-1", source.files, properties: source.properties)
    #expect(try scenario.plan().changedAddresses == [])
  }

  @Test("accepts an undeclared data-dir that is also available at the default path")
  func sameDirectory() throws {
    var scenario = try K3sScenario("server master-1 server")
    try scenario.setConfig(of: "master-1", adding: "node-ip: 192.0.2.11")
    try scenario.setHostFiles(
      of: "master-1", [:], properties: Self.execStartProperty("--data-dir $ROOT/disk")
    ) {
      try FileManager.default.createSymbolicLink(
        atPath: $0.path("disk"), withDestinationPath: $0.path("var/lib/rancher/k3s"))
    }
    scenario.answers["master-1/k3s-unit"] = try K3sScenario.profile("installed", "k3s-unit")
      .replacing("k3s server", with: "k3s server --data-dir /disk")
    #expect(try scenario.plan().refusals == [])
  }

  @Test("refuses an undeclared data-dir on an agent, but ignores server-only settings")
  func agents() throws {
    let plan = try scenario(Self.configSource("", "data-dir: /srv/k3s\n"), on: "worker-1").plan()
    #expect(plan.refusals.count == 1 && plan.graph.steps.isEmpty)
    let other = try scenario(
      Self.configSource("", "disable-etcd: true\n"), on: "worker-1", activity: "inactive")
    #expect(try other.plan().refusals == [])
  }

  @Test(
    "refuses commands that delete data if a host has an unsupported layout",
    arguments: [
      ("master-2", "reset"), ("worker-1", "reset"), ("master-2", "remove master-2"),
      ("master-2", "remove master-1"), ("worker-1", "remove worker-1"),
      ("master-2", "restore on-demand-1"),
      ("master-2", "lost master-3\nnode master-3 unheard voter"),
    ])
  func destructiveCommands(host: String, command: String) throws {
    let plan = try scenario(Self.configSource("", "data-dir: /srv/k3s\n"), on: host, command).plan()
    #expect(plan.refusals.contains { $0.summary.contains("data-dir") }, "\(plan.refusals)")
  }

  @Test("allows removing an agent even if a server has an unsupported layout")
  func harmlessRemoval() throws {
    let source = Self.configSource("", "disable-etcd: true\n")
    #expect(try scenario(source, "remove worker-1").plan().refusals == [])
  }

  @Test(
    "never deletes the Node of a running host, even if no k3s data is found",
    arguments: ["master-2", "worker-1"], ["active", "activating"])
  func runningHost(host: String, activity: String) throws {
    let plan = try scenario(Source(key: "", origin: ""), on: host, activity: activity).plan()
    #expect(!plan.graph.steps.contains { $0.id.name == "forget" })
    #expect(plan.refusals.count == 1)
  }
}

import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("k3s_config and the variables of other installers")
struct HostConfigTests {
  private static let s3 = "etcd-s3: true, etcd-s3-bucket: backups"

  private func read(
    _ variables: String, hosts: String = "s1: { ansible_host: 192.0.2.11 }",
    version: String = "v1.31.12+k3s1"
  ) throws(Diagnostics) -> Inventory {
    try InventoryReader.read(
      folder: "inventory",
      reader: MemoryReader(files: [
        "inventory/hosts.yaml": "all: { hosts: { \(hosts) } }\n",
        "inventory/group_vars/all.yaml": variables,
        "inventory/cluster.yaml": """
        cluster: home
        k3s:
          version: "\(version)"
          servers: all
          token: { secret: k3s-token }
        """,
      ]))
  }

  private func errors(_ variables: String, hosts: String = "s1: {}") -> [String] {
    let error = #expect(throws: Diagnostics.self) { try read(variables, hosts: hosts) }
    return error?.all.map(\.summary) ?? []
  }

  @Test(
    "accepts unusual settings that are valid in k3s",
    arguments: [
      "etcd-arg: [-a=b]", "v: '0x2'", "kubelet-arg: [config=/a, image-gc-high-threshold=50]",
      "kine-tls: true", "flannel-backend: tailscale",
    ])
  func acceptsUnusualSettings(setting: String) throws {
    #expect(try read("k3s_config: { \(setting) }").warnings == [])
  }

  @Test(
    "an unknown flag is only a warning if the version is newer than the flag table",
    arguments: [
      ("v1.36.6+k3s1", false), ("v1.36.6+k3s2", false), ("v1.36.7+k3s1", true),
      ("v1.34.13+k3s1", false), ("v1.34.14+k3s1", true), ("v1.37.3+k3s1", true),
    ])
  func unknownFlag(version: String, isWarning: Bool) {
    let found: [Diagnostic]
    do {
      found = try read("k3s_config: { new-flag: a }", version: version).warnings
    } catch {
      found = error.all
    }
    #expect(found.map(\.severity) == [isWarning ? .warning : .error], "\(found)")
    #expect(found.first?.summary.hasPrefix("unknown flag \"new-flag\"") == true)
  }

  @Test(
    "accepts etcd-snapshot-restrictions from the patch version that added it",
    arguments: [(34, 13), (35, 10), (36, 6), (37, 2)])
  func snapshotRestrictions(minor: Int, patch: Int) throws {
    let setting = "k3s_config: { etcd-snapshot-restrictions: [snapshot-dir, s3-bucket] }"
    #expect(try read(setting, version: "v1.\(minor).\(patch)+k3s1").warnings == [])
    let error = #expect(throws: Diagnostics.self) {
      try read(setting, version: "v1.\(minor).\(patch - 1)+k3s1")
    }
    #expect(error?.all.first?.remedy?.text.contains("v1.\(minor).\(patch) or later") == true)
  }

  @Test("a custom flannel backend needs flannel-conf")
  func customFlannelBackend() throws {
    let inventory = try read("k3s_config: { flannel-backend: ipsec, flannel-conf: /a.json }")
    let warnings = inventory.warnings.map(\.summary)
    #expect(warnings == ["flannel-backend \"ipsec\" works only with flannel-conf"])
    let found = errors("k3s_config: { flannel-backend: ipsec }")
    #expect(found == ["invalid value \"ipsec\" for \"flannel-backend\""])
  }

  @Test("k3s_config can come from a variable that contains templates")
  func fromVariable() throws {
    let inventory = try read(
      """
      mode: 0640
      k3s_server: { node-ip: "{{ ansible_host }}", write-kubeconfig-mode: "{{ mode }}" }
      k3s_config: "{{ k3s_server }}"
      """)
    let config = try #require(inventory.cluster?.k3s.hostConfig["s1"])
    #expect(config["node-ip"]?.text == "192.0.2.11")
    #expect(config["write-kubeconfig-mode"]?.scalarText == "0640")
    #expect(inventory.warnings == [])
  }

  @Test("rejects a node-ip that is a DNS name")
  func nodeIPName() {
    let error = #expect(throws: Diagnostics.self) {
      try read(
        "k3s_config: { node-ip: '{{ ansible_host }}' }",
        hosts: "s1: { ansible_host: a.example.org }")
    }
    #expect(
      error?.all.map(\.summary) == ["node-ip must be an IP address, but is \"a.example.org\""])
  }

  @Test("rejects an Ansible fact in k3s_config")
  func rejectsAnsibleFact() {
    let variables = """
      k3s_server: { node-ip: "{{ ansible_default_ipv4.address }}" }
      k3s_config: "{{ k3s_server }}"
      """
    #expect(errors(variables) == ["\"ansible_default_ipv4\" is not supported"])
  }

  @Test(
    "accepts valid labels, taints, S3 endpoints and snapshot schedules",
    arguments: [
      "node-label: [gpu, 'a,b=1']", "node-label: [node-role.kubernetes.io/worker=true]",
      "node-taint: ['a=1:NoSchedule,b:NoExecute']",
    ]
      + ["s3.example.org", "minio:9000/", "[fd00::1]:9000"].map {
        "\(s3), etcd-s3-endpoint: '\($0)'"
      }
      + ["0 */6 * * ?", "@daily", "@every 1.5h", "@every 1h500ms", "CRON_TZ=UTC 0 3 * * SUN"]
      .map { "etcd-snapshot-schedule-cron: '\($0)'" })
  func acceptsValidSettings(setting: String) throws {
    #expect(try read("k3s_config: { \(setting) }").warnings == [])
  }

  @Test(
    "warns once about a snapshot schedule that never runs",
    arguments: [
      #"0 \*/4 \* \* \*"#, "0 0 */6 * * *", "0 3 * * 7", "0 0 30 2 *", "@every 1d", "@every 5",
      "@daily ", "@reboot", #""0 3 * * *""#, "TZ=UTC", "",
    ])
  func schedule(text: String) throws {
    let inventory = try read(
      "k3s_config: { etcd-snapshot-schedule-cron: '\(text)' }", hosts: "s1: {}, s2: {}, s3: {}")
    #expect(inventory.warnings.count { $0.summary.contains("snapshot schedule") } == 1)
  }

  @Test(
    "warns about an S3 endpoint that is not a host and a port",
    arguments: ["https://s3.example.org", "http://minio:9000", "s3.example.org/etcd", "minio:port"])
  func s3Endpoint(text: String) throws {
    #expect(
      try read("k3s_config: { \(Self.s3), etcd-s3-endpoint: '\(text)' }").warnings.map(\.summary)
        == [
          "\"etcd-s3-endpoint\" must be a host with an optional port"
        ])
  }

  @Test("rejects a cluster-cidr in k3s_config that overlaps the Service network")
  func networks() {
    let found = errors("k3s_config: { cluster-cidr: 10.43.0.0/16 }")
    #expect(found.count == 1 && found.allSatisfy { $0.contains("overlaps") })
  }

  @Test(
    "a host name need not be a valid node name if node-name is set",
    arguments: ["192.0.2.11", "2001:db8::11", "Pi_1"])
  func nodeName(_ host: String) throws {
    let inventory = try read("k3s_config: { node-name: Master-1 }", hosts: "\"\(host)\": {}")
    let k3s = try #require(inventory.cluster?.k3s)
    #expect(k3s.nodeName(of: HostName(host)) == "master-1")
    #expect(k3s.nodeName(forArgument: host) == "master-1")
    #expect(inventory.markingLost(["master-1"]).lostNodes.servers == [HostName(host)])
  }

  @Test("invalid and ambiguous node names are errors")
  func badNames() {
    #expect(errors("k3s_config: { node-name: a_b }") == ["invalid node name \"a_b\""])
    #expect(
      errors("k3s_config: { node-name: a }", hosts: "s1: {}, s2: {}")
        == ["the name \"a\" refers to both s1 and s2"])
    let swapped = "s1: { k3s_config: { node-name: a } }, s2: { k3s_config: { node-name: s1 } }"
    #expect(errors("{}", hosts: swapped) == ["the name \"s1\" refers to both s1 and s2"])
  }

  @Test("warns once about variables of other k3s installers without printing their values")
  func warnsAboutIgnoredVariables() throws {
    let warnings = try read(
      """
      k3s_version: v1.30.1+k3s1
      k3s_token: hunter2
      extra_server_args: --disable traefik
      k3s_server: { disable: [servicelb] }
      """
    ).warnings
    #expect(
      warnings.map(\.reason) == [
        "helix-infra does not read k3s_version (use k3s.version); k3s_token (use k3s.token);"
          + " extra_server_args, k3s_server (use k3s.server-config)"
      ])
    #expect(warnings.allSatisfy { $0.place == nil })
  }

  @Test(
    "does not warn about harmless variables of other k3s installers, such as empty ones",
    arguments: [
      "extra_agent_args: ''", "k3s_release_version: false", "k3s_agent: {}", "token: abc",
      "k3s_version: v1.31.12+k3s1",
    ])
  func harmlessVariables(_ variables: String) throws { #expect(try read(variables).warnings == []) }

  @Test("does not warn about another k3s installer's variable if cluster.yaml refers to it")
  func usedVariable() throws {
    let inventory = try read("k3s_version: v1.31.12", version: "{{ k3s_version }}+k3s1")
    #expect(inventory.warnings == [])
  }
}

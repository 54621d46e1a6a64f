import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("settings that stop k3s or have no effect")
struct StartupChecksTests {
  private func warnings(
    _ settings: String, version: String = "v1.33.13+k3s1", files: [String: String] = [:]
  ) throws -> [Diagnostic] {
    let project = [
      "inventory/hosts.yaml": """
      server: { hosts: { s1: { ansible_host: 192.0.2.11 } } }
      agent: { hosts: { a1: { ansible_host: 192.0.2.21 }, a2: { ansible_host: 192.0.2.22 } } }
      """,
      "inventory/cluster.yaml": """
      cluster: home
      k3s:
        version: \(version)
        servers: server
        agents: agent
        token: { secret: k3s-token }
        server-config: { \(settings) }
      """,
    ]
    return try InventoryReader.read(
      folder: "inventory", reader: MemoryReader(files: project.merging(files) { $1 })
    ).warnings
  }

  @Test(
    "warns once, at the setting",
    arguments: [
      ("cluster-cidr: 10.42.0.0/23", "has pod subnets for only 2 of 3 nodes"),
      ("kube-controller-manager-arg: [node-cidr-mask-size=17]", "for only 2 of 3 nodes"),
      ("cluster-cidr: 10.42.0.0/25, flannel-backend: none", "smaller than the /24 subnet"),
      ("cluster-cidr: '10.42.0.0/16,fd00::/64', service-cidr: '10.43.0.0/16,fd01::/112'", "1 of 3"),
      ("kube-controller-manager-arg: [node-cidr-mask-size=8]", "smaller than the /8 subnet"),
      ("kube-controller-manager-arg: [node-cidr-mask-size=many]", "is not a number"),
      ("secrets-encryption-provider: aesgcm", "has no effect"),
      ("service-cidr: 10.64.0.0/11", "is too large"), ("service-cidr: 10.43.0.0/29", "too small"),
      ("etcd-s3-region: x, etcd-s3-bucket: b", "\"etcd-s3-bucket\" has no effect without etcd-s3"),
      ("etcd-s3: false, etcd-s3-access-key: { secret: key }", "has no effect without etcd-s3"),
      ("etcd-s3: true", "has no bucket"),
      ("etcd-s3: true, etcd-s3-config-secret: s, etcd-s3-folder: f", "effect with etcd-s3-folder"),
      ("etcd-disable-snapshots: true, etcd-snapshot-schedule-cron: '@daily'", "has no effect with"),
      ("secrets-encryption-provider: secretbox", "without secrets-encryption: true"),
      ("flannel-backend: none, flannel-ipv6-masq: true", "with flannel-backend: none"),
      ("disable: 'traefik,servicelb', servicelb-namespace: lb", "while servicelb is disabled"),
      ("disable-helm-controller: true, helm-job-image: helm", "with disable-helm-controller"),
      ("docker: true, snapshotter: native", "has no effect with docker"),
      ("docker: true, embedded-registry: true", "cannot be used with embedded-registry"),

      ("node-ip: 192.0.2.21", "s1, a1 would have the same node-ip"),
    ])
  func warns(settings: String, summary: String) throws {
    let warnings = try warnings(settings)
    #expect(warnings.count == 1 && warnings[0].summary.contains(summary), "\(warnings)")
    #expect(warnings.first?.location?.line == 7)
  }

  @Test(
    "rejects a value with which k3s cannot start",
    arguments: [
      "etcd-s3: true, etcd-s3-bucket: b, etcd-s3-timeout: 300",
      "secrets-encryption: true, secrets-encryption-provider: aesgcm",
      "default-runtime: runc", "egress-selector-mode: none", "service-node-port-range: '80:443'",
      "service-node-port-range: 443-80",
    ])
  func rejects(settings: String) {
    let errors = #expect(throws: Diagnostics.self) { try warnings(settings) }?.all ?? []
    #expect(errors.count == 1 && errors[0].summary.contains("invalid value"), "\(errors)")
    #expect(errors.first?.location?.line == 7)
  }

  @Test(
    "accepts settings that work",
    arguments: [
      "cluster-cidr: 10.42.0.0/22", "cluster-cidr: 10.42.0.0/24, flannel-backend: none",
      "cluster-cidr: 10.42.0.0/24, kube-controller-manager-arg: [--node-cidr-mask-size=26]",
      "cluster-cidr: 10.42.0.0/25, kube-controller-manager-arg: [{ secret: argument }]",
      "cluster-cidr: 10.42.0.0/25, kube-controller-manager-arg: [allocate-node-cidrs=false]",
      "service-cidr: 10.64.0.0/12", "service-cidr: 10.43.0.0/29, cluster-dns: 10.43.0.2",
      "etcd-s3: true, etcd-s3-bucket: b, etcd-s3-timeout: 1m30s", "etcd-s3-insecure: false",
      "etcd-s3: true, etcd-s3-config-secret: s, etcd-s3-region: us-east-1, etcd-s3-retention: 9",
      "service-node-port-range: 80-32767",
      "node-ip: 192.0.2.11, node-external-ip: 192.0.2.21",
    ])
  func accepts(settings: String) throws {
    #expect(try warnings(settings) == [])
  }

  @Test("Kubernetes 1.34 accepts a large Service network")
  func newerKubernetes() throws {
    #expect(try warnings("service-cidr: 10.64.0.0/11", version: "v1.34.3+k3s1") == [])
    #expect(try warnings("service-cidr: 'fd00::/63'", version: "v1.34.3+k3s1").count == 1)
  }

  @Test("warns about a node-ip in a group variable, unless it only selects an IP family")
  func sharedAddress() throws {
    let path = "inventory/group_vars/agent.yaml"
    let shared = try warnings("", files: [path: "k3s_config: { node-ip: 10.0.2.15 }"])
    #expect(shared.map(\.summary) == ["a1, a2 would have the same node-ip"])
    #expect(try warnings("", files: [path: "k3s_config: { node-ip: 0.0.0.0 }"]) == [])
  }

  @Test("counts the maximum of each pool")
  func pools() throws {
    let linode = """
      token: { secret: linode-token }
      region: eu-central
      pools: { burst: { type: g6-nanode-1, maximum: 2 } }
      """
    let found = try warnings("cluster-cidr: 10.42.0.0/22", files: ["inventory/linode.yaml": linode])
    #expect(found.contains { $0.summary.hasSuffix("for only 4 of 5 nodes with full pools") })
  }

  @Test("does not take a template for a misspelt hosts file")
  func template() throws {
    let files = ["inventory/hosts.j2": "{{ hosts }}", "inventory/hosts.yaml.j2": "{{ hosts }}"]
    #expect(try warnings("", files: files) == [])
  }

  @Test("asks for the colons of YAML hosts that have none")
  func missingColons() {
    let hosts = "server: { hosts: { s1: } }\nagent:\n  hosts:\n    a1\n    a2\n"
    let error = #expect(throws: Diagnostics.self) {
      try warnings("", files: ["inventory/hosts.yaml": hosts])
    }
    #expect(error?.all.allSatisfy { $0.remedy?.text.contains("as in \"a1:\"") == true } == true)
  }
}

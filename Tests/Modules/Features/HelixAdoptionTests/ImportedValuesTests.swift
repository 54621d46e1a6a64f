import HelixAdoption
import HelixCluster
import HelixModel
@testable import ResourceTestSupport
import Testing

@Suite("values that init imports from running nodes")
struct ImportedValuesTests {
  private func observe(_ hosts: ObservedHost...) throws -> ObservedCluster {
    let lines = hosts.enumerated().map { "\($1.name) ansible_host=10.0.0.1\($0)" }
    return try ObservedCluster(inventory: lines.joined(separator: "\n"), hosts)
  }

  @Test("a host name with uppercase letters does not need a node-name setting")
  func uppercaseHostName() throws {
    let result = try observe(ObservedHost("Master-1", "server"))
    #expect(result.cluster.nodeName(of: "Master-1") == "master-1" && result.hostVariables == [])
  }

  @Test(
    "imports unusual k3s setting values unchanged",
    arguments: [
      "--cluster-dns=169.254.20.10", "--cluster-dns=192.0.2.53 --disable=coredns",
      "--flannel-backend=ipsec --flannel-conf=/etc/flannel.json",
      "--flannel-backend=none --cluster-cidr=10.0.0.0/8",
      "--node-label=secret=a --etcd-s3-config-secret=s3 --kube-apiserver-arg=anonymous-auth=false",
      "--pause-image=example.org:5000/pause:3@sha256:00 --etcd-s3-proxy=http://proxy:3128",
    ])
  func importsValuesUnchanged(flags: String) throws {
    let settings = try observe(ObservedHost("m1", "server \(flags)")).cluster.serverSettings
    let declared = settings.values.flatMap { key, value in value.texts.map { "--\(key)=\($0)" } }
    #expect(declared.sorted() == flags.split(separator: " ").map { String($0) }.sorted())
  }

  @Test("imports settings that differ between servers as host variables, so no restart is planned")
  func differingServers() throws {
    let commands = ["server --disable traefik --cluster-cidr 10.42.0.0/16", "server"]
    let result = try observe(ObservedHost("m1", commands[0]), ObservedHost("m2", commands[1]))
    #expect(
      result.hostVariables == [
        "m1 k3s_config: { cluster-cidr: ['10.42.0.0/16'], disable: [traefik] }",
        "m2 k3s_config: { disable: [] }",
      ])
    var scenario = try K3sScenario(
      "server master-1 server", "server master-2 server", "server-config disable [traefik]",
      "host-config master-1 cluster-cidr [10.42.0.0/16]", "host-config master-2 disable []")
    try scenario.adopt("master-1", K3sInstallation(command: commands[0] + " --cluster-init"))
    try scenario.adopt(
      "master-2",
      K3sInstallation(command: "server --server https://192.0.2.11:6443 --token k3s-token"))
    #expect(try scenario.plan().changedAddresses == [])
  }

  @Test("does not import settings that have no effect on the node")
  func omitsIneffectiveSettings() throws {
    let result = try observe(
      ObservedHost("m1", "server --datastore-cafile /etc/ca.pem"),
      ObservedHost("w1", "agent").with { $0.config = "disable-controller-manager: true" })
    #expect(!result.clusterFile.contains("config:"))
  }

  @Test("does not import a null setting, which k3s reads as an empty value")
  func nullValues() throws {
    let config =
      "flannel-iface: null\ndatastore-endpoint: ~\ndisable: [traefik, null]\netcd-s3-folder: 'null'"
    let result = try observe(ObservedHost("m1", "server").with { $0.config = config })
    let settings: [String: String] = result.cluster.serverSettings.values.mapValues {
      $0.joinedText
    }
    #expect(settings == ["disable": "traefik", "etcd-s3-folder": "null"])
  }

  @Test(
    "converts YAML scalars the same way as k3s",
    arguments: [
      ("debug", "y", "true"), ("debug", "' true '", "true"), ("flannel-iface", "NULL", nil),
      ("etcd-s3-secret-key", "Null", nil), ("flannel-iface", "' eth1 '", "eth1"),
      ("etcd-snapshot-retention", "1_0", "10"), ("etcd-snapshot-retention", "10.0", "10"),
      ("etcd-snapshot-retention", "+0o12", "10"), ("etcd-s3-folder", "1.10", "1.1"),
      ("etcd-s3-folder", "'1.10'", "1.10"), ("etcd-s3-folder", "22:30", "22:30"),
      ("etcd-s3-folder", "1234567.0", "1.234567e+06"), ("etcd-s3-folder", "-.inf", "-Inf"),
      ("etcd-s3-folder", "2026-01-02", "2026-01-02"),
      ("etcd-s3-folder", "18446744073709551615", "18446744073709551615"),
    ] as [(String, String, String?)])
  func convertsScalars(key: String, written: String, expected: String?) throws {
    let result = try observe(ObservedHost("m1", "server").with { $0.config = "\(key): \(written)" })
    #expect(result.cluster.serverSettings[key]?.joinedText == expected)
  }

  @Test("imports a secret that looks like a number without converting it")
  func numericSecret() throws {
    let server = ObservedHost("m1", "server").with { $0.config = "etcd-s3-secret-key: 12345e67" }
    #expect(try observe(server).secrets.contains("etcd-s3-secret-key=12345e67"))
  }

  @Test("imports the virtual IP of helix-infra, although no node has joined through it")
  func importsVirtualIP() throws {
    let server = { (name: HostName) in
      ObservedHost(name, "server --tls-san 10.0.0.9").with { $0.files = ["virtual-ip 10.0.0.9"] }
    }
    let cluster = try observe(server("m1"), server("m2"), server("m3")).cluster
    #expect(cluster.endpoint == "10.0.0.9" && cluster.usesVirtualIP)
  }

  @Test("skips a join address that would be invalid as an endpoint")
  func skipsInvalidEndpoint() throws {
    let result = try observe(
      ObservedHost("m1", "server --tls-san k3s_api"),
      ObservedHost("w1", "agent --server https://canary:a%2Fb@k3s_api:6443"),
      ObservedHost("w2", "agent --server https://canary:a/b@no-url:6443"))
    #expect(result.notes == ["nodes join through k3s_api, which is not imported as k3s.endpoint"])
  }

  @Test("refuses to import an ordinary setting that contains a password, and hides the password")
  func passwordInAddress() {
    let refusal = #expect(throws: RunningCluster.Refusal.self) {
      try observe(ObservedHost("m1", "server --system-default-registry me:canary@example.org"))
    }
    #expect(refusal.map { "\($0)".contains("canary") } == false)
  }

  @Test(
    "stores a credential as a secret even if its flag is from a newer k3s version",
    arguments: ["v1.99.0+k3s1", "v1.36.99+k3s1"])
  func credentialInUnknownFlag(version: String) throws {
    let server = ObservedHost("m1", "server --new-password=canary --new-size=3 --Canary$canary")
    let result = try observe(server.with { $0.version = version })
    #expect(result.secrets == ["k3s-token=canary-token", "new-password=canary"])
    #expect(result.cluster.serverSettings["new-size"]?.joinedText == "3")
  }
}

import Foundation
import TestSupport
import HelixModel
import Testing
import HelixYAML

@testable import HelixInventory

@Suite("Connection settings and cluster.yaml values")
struct ConnectionTests {
  private func connection(_ yaml: String) throws -> (Connection, [String]) {
    let document = try #require(try YAMLReader.readOne(yaml, file: "h.yaml"))
    var reader = ConnectionReader(host: "web-1", variables: try #require(document.mapping))
    return (reader.connection(), reader.problems.map(\.summary))
  }

  @Test("builds a connection from ansible_* variables")
  func variables() throws {
    let (connection, problems) = try connection(
      """
      ansible_host: 10.0.0.1
      ansible_port: "2222"
      ansible_user: ops
      ansible_become: "yes"
      ansible_ssh_private_key_file: .lab/key
      """)
    #expect(problems == [])
    #expect(
      connection
        == Connection(
          address: "10.0.0.1", port: 2222, user: "ops", privateKeyFile: ".lab/key", become: .root))
  }

  @Test("uses the host name and defaults when no connection variables are set")
  func defaults() throws {
    let (connection, problems) = try connection("other: 1\n")
    #expect(problems == [])
    #expect(connection == Connection(address: "web-1"))
  }

  @Test("normalizes SSH arguments in order and keeps ansible_ssh_args separate")
  func arguments() throws {
    let (connection, problems) = try connection(
      """
      ansible_ssh_extra_args: -o 'ProxyCommand=ssh -W %h:%p gate'
      ansible_ssh_common_args: >-
        -o UserKnownHostsFile=.lab/known -oStrictHostKeyChecking=yes
        -o "UserKnownHostsFile a 'b c'" -J jump -C
      ansible_ssh_args: -o Port=22 -o 'User =ops' -o 'ConnectTimeout = 5'
      ansible_timeout: 20
      """)
    #expect(problems == [])
    #expect(
      connection.leadingSSHArguments.map(\.value) == [
        "-o", "Port=22", "-o", "User=ops", "-o", "ConnectTimeout=5",
      ])
    #expect(
      connection.sshArguments.map(\.value) == [
        "-o", "ConnectTimeout=20", "-o", "UserKnownHostsFile=.lab/known", "-o",
        "StrictHostKeyChecking=yes", "-o", "UserKnownHostsFile=a 'b c'", "-J", "jump", "-C", "-o",
        "ProxyCommand=ssh -W %h:%p gate",
      ])
  }

  @Test(
    "settings that disable host key checking are ignored with a warning",
    arguments: [
      "ansible_ssh_common_args: -o StrictHostKeyChecking=no",
      "ansible_ssh_extra_args: -oUserKnownHostsFile=/dev/null -o 'stricthostkeychecking OFF'",
      #"ansible_ssh_args: -o 'StrictHostKeyChecking="no"'"#,
      "ansible_ssh_args: -o UserKnownHostsFile=/dev/null",
      "ansible_host_key_checking: false", "ansible_ssh_host_key_checking: no",
    ])
  func uncheckedHostKeys(yaml: String) throws {
    let document = try #require(try YAMLReader.readOne(yaml, file: "h.yaml"))
    var reader = ConnectionReader(host: "web-1", variables: try #require(document.mapping))
    let connection = reader.connection()
    #expect(connection == Connection(address: "web-1"))
    #expect(reader.problems.isEmpty)
    #expect(reader.warnings.map(\.reason) == ["helix-infra always checks host keys"])
  }

  @Test(
    "keeps UserKnownHostsFile=/dev/null if host keys are checked against the global known_hosts",
    arguments: [
      "StrictHostKeyChecking=yes", "StrictHostKeyChecking=true", "GlobalKnownHostsFile=known",
    ])
  func onlyGlobalKnownHosts(option: String) throws {
    let (connection, _) = try connection(
      "ansible_ssh_args: -o \(option)\nansible_ssh_extra_args: -o UserKnownHostsFile=/dev/null")
    #expect(connection.sshArguments.map(\.value) == ["-o", "UserKnownHostsFile=/dev/null"])
  }

  @Test("reads passwords, become settings, a pinned host key and the transport")
  func credentials() throws {
    let (connection, problems) = try connection(
      """
      ansible_ssh_pass: 0123
      ansible_become: true
      ansible_become_method: community.general.doas
      ansible_become_user: postgres
      ansible_become_pass: "geheim"
      host_key: ssh-ed25519 AAAA
      transport: libssh2
      """)
    #expect(problems == [])
    #expect(connection.password == SecretValue("0123"))
    #expect(connection.become == .user("postgres"))
    #expect(
      connection.becomeMethod
        == BecomeMethod(
          method: .doas, user: .user("postgres"), password: SecretValue("geheim")))
    #expect(connection.hostKey?.value == "ssh-ed25519 AAAA")
    #expect(connection.hostKey?.location.line == 6)
    #expect(connection.transport == .libssh2)
    #expect(!"\(connection)".contains("geheim") && !"\(connection)".contains("0123"))
    let (never, _) = try self.connection("ansible_become_user: postgres\n")
    #expect(never.become == .never)
    #expect(never.becomeMethod.user == .user("postgres"))
  }

  @Test("renders connection templates with variables from any host")
  func templates() throws {
    let folder = try #require(FixtureFolder.all("good").first { $0.name == "templates" })
    let inventory = try InventoryReader.read(folder: "inventory", reader: folder.reader)
    let master = try #require(inventory.host("master-1")?.connection)
    #expect(
      master
        == Connection(
          address: "master-1.home.lan", port: 2222,
          privateKeyFile: "inventory/../keys/ops", become: .root,
          becomeMethod: BecomeMethod(password: SecretValue("geheim"))))
    let worker = try #require(inventory.host("worker-1")?.connection)
    #expect(worker.become == .never)
    #expect(worker.becomeMethod.password == SecretValue("1234"))
    #expect(worker.sshArguments.map(\.value) == ["-J", "master-1.home.lan"])
    #expect(inventory.host("worker-1")?.variables["ansible_port"]?.text == "{{ ssh.port }}")
  }

  @Test("a template error affects only its own host")
  func templateErrorIsPerHost() throws {
    let hosts = """
      all:
        hosts:
          web-1: { ansible_host: "{{ nowhere }}", ansible_become_password: "{{ sudo_pass }}" }
          web-2: { ansible_host: "{{ address }}", ansible_password: "{{ login }}" }
      """
    let encrypted = "login: ENC[AES256_GCM,data:AA==,type:str]\nsops: { mac: x }\n"
    let reader = MemoryReader(files: [
      "inventory/hosts.yaml": hosts, "inventory/group_vars/all.sops.yaml": encrypted,
    ])
    let extra = try #require(try YAMLReader.readOne("address: 10.0.0.2", file: "-e")?.mapping)
    let inventory = try InventoryReader.read(
      folder: "inventory", reader: reader, extraVariables: extra)
    #expect(inventory.host("web-1")?.connection.address == "{{ nowhere }}")
    #expect(inventory.host("web-2")?.connection.address == "10.0.0.2")
    #expect(inventory.host("web-2")?.connectionProblems == [])
    #expect(
      inventory.host("web-2")?.connection.secrets[.password]?.secrets == [
        SecretName("inventory/group_vars/all.sops.yaml").entry("login")
      ])
    #expect(
      inventory.host("web-1")?.connectionProblems.plainText == """
        inventory/hosts.yaml:3:74: error: undefined variable "sudo_pass"
        why: it is used by the connection variable ansible_become_password
        fix: set it in an encrypted group_vars file, or remove ansible_become_password and use \
        --ask-become-pass

        inventory/hosts.yaml:3:32: error: undefined variable "nowhere"
        why: it is used by the connection variable ansible_host
        fix: define it, or use nowhere | default(…)

        """)
  }

  @Test("renders cluster.yaml templates with variables that all nodes share")
  func clusterTemplates() throws {
    let folder = try #require(FixtureFolder.all("good").first { $0.name == "templates" })
    let inventory = try InventoryReader.read(folder: "inventory", reader: folder.reader)
    let k3s = try #require(inventory.cluster?.k3s)
    #expect(k3s.version.value == K3sVersion("v1.29.1+k3s2"))
    #expect(k3s.endpoint?.value == "10.0.0.10")
    #expect(k3s.serverConfig["tls-san"]?.list?.map(\.text) == ["10.0.0.10", "home.lan"])
    #expect(k3s.serverConfig["etcd-snapshot-name"]?.text == "master-1.home.lan")
    #expect(k3s.agentConfig["node-label"]?.list?.map(\.text) == ["example.org/rack=a1"])
    #expect(k3s.secrets.contains(SecretName("agent-token")))
  }

  @Test("the cluster endpoint is appended to tls-san")
  func addsEndpointToTLSSAN() throws {
    let folder = try #require(
      FixtureFolder.all("good").first { $0.name == "endpoint-not-in-tls-san" })
    let inventory = try InventoryReader.read(folder: "inventory", reader: folder.reader)
    let names = inventory.cluster?.k3s.serverConfig["tls-san"]?.list?.map(\.text)
    #expect(names == ["k3s.example.org", "10.0.0.10"])
  }

  @Test("reads the example project's inventory with the test lab's settings")
  func exampleInventory() throws {
    let project = try ScratchFolder()
    try #require(
      try run(exampleScript, ["--no-apps", "--linode", project.path, project.file("lab")]).status
        == 0)
    try FileManager.default.moveItem(
      atPath: project.file("inventory/clouds/aws.yaml"), toPath: project.file("inventory/aws.yaml"))
    let inventory = try InventoryReader.read(
      folder: "inventory",
      reader: FolderReader(mounted: "inventory", on: URL(filePath: project.file("inventory"))))
    let connection = try #require(inventory.host("worker-4")?.connection)
    #expect(
      connection
        == Connection(
          address: "10.77.0.24", user: "ops", privateKeyFile: ".lab/id_ed25519",
          sshArguments: connection.sshArguments, become: .root))
    #expect(
      connection.sshArguments.map(\.value) == [
        "-o", "UserKnownHostsFile=.lab/known_hosts", "-o", "StrictHostKeyChecking=yes",
      ])
    #expect(inventory.cluster?.k3s.servers.count == 3)
    #expect(inventory.cluster?.k3s.agents.count == 4)
    #expect(inventory.cluster?.kubeconfig?.path.value == ".helix-infra/kubeconfig")
    #expect(inventory.cluster?.k3s.artifacts == .mirror("http://10.77.0.1:8000"))
    #expect(inventory.linode?.pools.map(\.maximum) == [5])
    #expect(inventory.aws?.targets.map(\.platform) == [.ec2])
  }

  @Test("reads the nodes and settings of the reference cluster")
  func referenceCluster() throws {
    let folder = try #require(FixtureFolder.all("good").first { $0.name == "reference" })
    let inventory = try InventoryReader.read(folder: "inventory", reader: folder.reader)
    let cluster = try #require(inventory.cluster)
    #expect(cluster.k3s.servers == ["master-1", "master-2", "master-3"])
    #expect(cluster.k3s.agents == ["worker-1", "worker-2"])
    #expect(cluster.k3s.token.value == SecretName("k3s-token"))
    #expect(cluster.k3s.version.value == K3sVersion("v1.29.1+k3s2"))
    #expect(inventory.host("worker-1")?.groups == ["all", "worker"])
    #expect(inventory.host("worker-1")?.connection.port == 2222)
  }

  @Test(
    "a glob pattern must match the whole name",
    arguments: [
      ("web-*", "web-1", true), ("web-?", "web-12", false), ("*", "", true),
      ("a*b*c", "aXbYc", true),
      ("a*b*c", "aXbY", false), ("[a-c]1", "b1", true), ("[!a-c]1", "b1", false),
      ("[]]x", "]x", true), ("[ab", "[ab", true), ("**", "x", true),
    ])
  func globs(pattern: String, name: String, fits: Bool) {
    #expect(Glob(pattern).matches(name) == fits)
  }

  @Test(
    "checks whether a CIDR range contains an address",
    arguments: [
      ("10.42.0.0/16", "10.42.255.1", true), ("10.42.0.0/16", "10.43.0.1", false),
      ("0.0.0.0/0", "1.2.3.4", true), ("fd00:42::/56", "fd00:42:0:ff::1", true),
      ("fd00:42::/56", "fd00:43::1", false), ("10.0.0.0/8", "::ffff:10.0.0.1", false),
    ])
  func networks(network: String, address: String, holds: Bool) throws {
    let range = try #require(CIDR(network))
    #expect(range.contains(try #require(IPAddress(address))) == holds)
  }

  @Test(
    "rejects malformed IP addresses",
    arguments: [
      "10.0.0", "10.0.0.256", "010.0.0.1", "1::2::3", "12345::", "", ":::", "1:2:3:4:5:6:7",
    ])
  func invalidAddresses(text: String) {
    #expect(IPAddress(text) == nil)
  }

  @Test("parses durations in Kubernetes syntax")
  func durations() {
    let place = SourceLocation(file: "d", line: 1, column: 1)
    let seconds = ["300s", "5m", "1h30m", "90", "5 minutes", "s", "", "-5s"].map {
      DurationParser.seconds(YAMLNode(.text($0), at: place))
    }
    #expect(seconds == [300, 300, 5400, nil, nil, nil, nil, nil])
  }

  @Test(
    "cluster.yaml, linode.yaml and aws.yaml each have a strict JSON Schema",
    arguments: DocumentSchemas.files)
  func schemas(file: String) throws {
    let text = try #require(DocumentSchemas.schema(of: file))
    let schema = try #require(try YAMLReader.readOne(text, file: "schema.json"))
    #expect(schema.mapping?["additionalProperties"]?.value == .bool(false))
    #expect(schema.mapping?["properties"]?.mapping?.isEmpty == false)
  }
}

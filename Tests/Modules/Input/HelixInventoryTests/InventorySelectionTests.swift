import Foundation
import HelixModel
import HelixSpec
import TestSupport
import Testing

@testable import HelixInventory

/// Files in memory, with an environment and a search order for ansible.cfg.
struct ConfiguredReader: SourceReader {
  var files: [String: String]
  var variables: [String: String] = [:]
  var ansibleConfigurations = ["ansible.cfg", "/home/ops/.ansible.cfg"]

  func environment(_ variable: String) -> String? { variables[variable] }

  func text(of path: String) -> String? {
    files[path.hasPrefix("./") ? String(path.dropFirst(2)) : path]
  }

  func names(in folder: String) -> [String]? {
    let prefixed = Dictionary(uniqueKeysWithValues: files.map { ("./\($0.key)", $0.value) })
    return MemoryReader(files: folder.hasPrefix(".") ? prefixed : files).names(in: folder)
  }
}

@Suite("Inventory selection")
struct InventorySelectionTests {
  private static let cluster = """
    cluster: home
    k3s: { version: v1.29.1+k3s2, servers: server, token: { secret: k3s-token } }
    """

  private static let environments = [
    "ansible.cfg": "[defaults]\ninventory = inventory/staging.yml\n",
    "inventory/staging.yml": "server: { hosts: { staging-1: } }",
    "inventory/production.yml": "all: { hosts: { production-1: } }",
  ]

  private func select(_ reader: ConfiguredReader, path: String? = nil) -> InventorySelection {
    InventorySelection(path, workingDirectory: "/srv/project", reader: reader)
  }

  private func read(_ reader: ConfiguredReader) throws(Diagnostics) -> Inventory {
    try InventoryReader.read(folder: select(reader).source, reader: reader)
  }

  @Test(
    "a file that lists no hosts is no conflict, and is still read if it is valid",
    arguments: [
      ("passwords.yml.example", "k3s_token: change me\n", false),
      ("nodes.ini.j2", "[server]\n{% for node in nodes %}\n", false),
      ("notes", "ask the team first\n", false), ("settings.yml", "user: ops\n", false),
      ("vars.yml", "all: { vars: { a: 1 } }", true),
    ])
  func filesWithoutHosts(name: String, text: String, isRead: Bool) throws {
    var reader = ConfiguredReader(files: Self.environments)
    reader.files["inventory/production.yml"] = nil
    reader.files["inventory/\(name)"] = text
    #expect(select(reader).clusterFileConflict == nil)
    let layout = InventoryLayout(select(reader).source, workingDirectory: "/srv", reader: reader)
    #expect(layout?.conflictingFiles == [])
    reader.files["inventory/cluster.yaml"] = Self.cluster
    #expect(try read(reader).hostsFiles.contains("inventory/\(name)") == isRead)
    let skipped = select(reader).warnings.filter { $0.summary.hasSuffix("is ignored") }
    #expect(skipped.count == (name == "notes" ? 1 : 0))
  }

  @Test(
    "a hosts file with a mistake is still reported",
    arguments: [
      ("agents.yml", "agent: { hosts: {"), ("agents.yml", "agent: { hosts: [a1] }"),
      ("agents", "[agent]\na1 port\n"), ("agents", "$ANSIBLE_VAULT;1.1;AES256\n6162\n"),
    ])
  func invalidHostsFile(name: String, text: String) {
    var reader = ConfiguredReader(files: Self.environments)
    reader.files["inventory/production.yml"] = nil
    reader.files["inventory/\(name)"] = text
    #expect(select(reader).clusterFileConflict != nil)
    reader.files["inventory/cluster.yaml"] = Self.cluster
    #expect(throws: Diagnostics.self) { try read(reader) }
  }

  @Test("--inventory overrides ANSIBLE_INVENTORY, which overrides ansible.cfg")
  func precedence() throws {
    #expect(select(ConfiguredReader(files: [:])).source == "inventory")
    var reader = ConfiguredReader(files: Self.environments)
    #expect(try read(reader).hosts.map(\.name) == ["staging-1"])
    #expect(try read(reader).hostsFiles == ["inventory/staging.yml"])
    reader.variables["ANSIBLE_INVENTORY"] = "/srv/project/inventory/production.yml"
    #expect(try read(reader).hosts.map(\.name) == ["production-1"])
    #expect(select(reader, path: "other").source == "other")
  }

  @Test(
    "prefers inventory/ to the inventory in ansible.cfg, with a warning, if cluster.yaml is there")
  func managedCluster() throws {
    var reader = ConfiguredReader(files: Self.environments)
    reader.files["inventory/cluster.yaml"] = Self.cluster
    #expect(try read(reader).hosts.count == 2)
    #expect(
      select(reader).warnings.plainText == """
        ansible.cfg:2:1: warning: Ansible selects the inventory inventory/staging.yml, but helix-infra uses inventory/
        why: inventory/cluster.yaml exists, so the hosts come from inventory/production.yml, inventory/staging.yml
        fix: select one explicitly: -i inventory/staging.yml or -i inventory

        """)
    #expect(select(reader, path: "inventory").warnings == [])
    reader.files["inventory/production.yml"] = nil
    #expect(select(reader).warnings == [])
  }

  @Test(
    "reports a conflict if adding cluster.yaml would make commands read another environment's hosts"
  )
  func clusterFileConflict() {
    var reader = ConfiguredReader(files: Self.environments)
    #expect(
      select(reader).clusterFileConflict?.reason
        == "with that file, commands would read inventory/production.yml, inventory/staging.yml instead"
    )
    #expect(select(reader, path: "inventory/staging.yml").clusterFileConflict == nil)
    reader.files["inventory/production.yml"] = nil
    #expect(select(reader).clusterFileConflict == nil)
  }

  @Test(
    "parses the inventory setting with a byte order mark, an inline comment or [DEFAULT]",
    arguments: [
      "\u{FEFF}[defaults]\r\ninventory = inventory/staging.yml\r\n",
      "[defaults]\ninventory = inventory/staging.yml\t; not production\n",
      "[DEFAULT]\ninventory = inventory/staging.yml\n[defaults]\n",
      "[defaults]\ninventory = inventory/staging.yml\n[DEFAULT]\ninventory = inventory\n",
    ])
  func configurationSyntax(text: String) {
    var reader = ConfiguredReader(files: Self.environments)
    reader.files["ansible.cfg"] = text
    #expect(select(reader).source == "inventory/staging.yml")
  }

  @Test("an invalid host name causes a warning and makes only that host unusable")
  func invalidHostName() throws {
    let inventory = try read(ConfiguredReader(files: ["inventory/hosts": "web-1\nadmin@nas\n"]))
    #expect(inventory.warnings.map(\.summary) == ["invalid host name \"admin@nas\""])
    #expect(inventory.hosts.map(\.connectionProblems.count) == [0, 1])
  }

  @Test("reads an inventory in the repository's root, next to a playbook named cluster.yml")
  func inventoryInRepositoryRoot() throws {
    let inventory = try read(
      ConfiguredReader(files: [
        "ansible.cfg": "[defaults]\ninventory  = ./inventory.yml\nhost_key_checking = False\n",
        "inventory.yml": "server: { hosts: { 192.0.2.11: } }",
        "inventory-sample.yml": "server: { hosts: { 192.0.2.99: } }",
        "cluster.yml": "- hosts: all", "cluster.yaml": Self.cluster,
      ]))
    #expect(inventory.hosts.map(\.name) == ["192.0.2.11"])
    #expect(inventory.cluster?.k3s.servers == ["192.0.2.11"])
    #expect(!inventory.warnings.plainText.contains("ignored"))
  }

  @Test("reads variables and cluster.yaml only from the selected hosts file's directory")
  func subdirectory() throws {
    let inventory = try read(
      ConfiguredReader(files: [
        "ansible.cfg": "[defaults]\ninventory = inventory/my-cluster/hosts.ini  ; adapt this\n",
        "inventory/my-cluster/hosts.ini": "[server]\n192.0.2.38\n",
        "inventory/my-cluster/group_vars/all.yml": "zone: mine",
        "inventory/sample/hosts.ini": "[server]\n192.0.2.99\n",
        "inventory/sample/group_vars/all.yml": "zone: sample",
        "inventory/sample/cluster.yaml": Self.cluster,
      ]))
    #expect(inventory.hosts.map { $0.variables["zone"]?.text } == ["mine"])
    #expect(inventory.cluster == nil)
  }

  @Test(
    "warns about a copied cluster directory",
    arguments: [
      ("a", "t", "two", 1), ("b", "t", "two", 1), ("b", "u", "two", 0), ("a", "t", "one", 0),
    ])
  func copiedDirectory(name: String, token: String, host: String, count: Int) {
    let reader = ConfiguredReader(files: [
      "clusters/a/hosts": "[server]\none\n", "clusters/b/hosts": "[server]\n\(host)\n",
      "clusters/a/cluster.yaml": "cluster: a\nk3s: { servers: [server], token: { secret: t } }",
      "clusters/b/cluster.yaml":
        "cluster: \(name)\nk3s: { servers: [server], token: { secret: \(token) } }",
    ])
    let selection = InventorySelection("clusters/b", workingDirectory: "/project", reader: reader)
    #expect(selection.warnings.count == count)
  }

  @Test("failover files need a suffix only if another cluster has an aws.yaml")
  func otherFailoverCluster() {
    let reader = ConfiguredReader(files: [
      "clusters/a/cluster.yaml": "cluster: a", "clusters/a/aws.yaml": "{}",
      "clusters/b/cluster.yaml": "cluster: b",
    ])
    #expect(!ClusterDirectory.hasOtherFailoverCluster(than: "clusters/a", reader: reader))
    #expect(ClusterDirectory.hasOtherFailoverCluster(than: "clusters/b", reader: reader))
  }

  @Test("merges multiple sources in order, and reads cluster.yaml only from the first source")
  func multipleSources() throws {
    let inventory = try read(
      ConfiguredReader(files: [
        "ansible.cfg": "[defaults]\ninventory = b/hosts.ini, a\n",
        "b/hosts.ini": "[server]\nb-1\n", "b/group_vars/all.yml": "{ zone: b, rack: b }",
        "a/hosts.ini": "[server]\na-1\n", "a/group_vars/all.yml": "zone: a",
        "a/cluster.yaml": Self.cluster,
      ]))
    #expect(inventory.hostsFiles == ["b/hosts.ini", "a/hosts.ini"])
    #expect(inventory.hosts.map { $0.variables["zone"]?.text } == ["a", "a"])
    #expect(inventory.hosts.map { $0.variables["rack"]?.text } == ["b", "b"])
    #expect(inventory.warnings.map(\.summary) == ["a/cluster.yaml is ignored"])
  }

  @Test("reports a missing inventory source instead of falling back to inventory/")
  func missingSource() {
    var reader = ConfiguredReader(files: Self.environments)
    reader.files["inventory/staging.yml"] = nil
    let error = #expect(throws: Diagnostics.self) { try read(reader) }
    #expect(error?.all.map(\.summary) == ["inventory inventory/staging.yml does not exist"])
  }

  @Test("warns about hosts files in subdirectories, which Ansible would read")
  func nestedHostsFiles() {
    let reader = ConfiguredReader(files: [
      "ansible.cfg": "[defaults]\ninventory = sites\n", "sites/hosts": "a-1",
      "sites/edge/hosts": "b-1", "sites/group_vars/hosts.yml": "zone: a",
    ])
    #expect(select(reader).warnings.map(\.summary) == ["sites/edge/hosts is ignored"])
  }

  @Test("a cluster node with an invalid connection setting makes the whole inventory invalid")
  func invalidNode() throws {
    var reader = ConfiguredReader(files: [
      "inventory/hosts.ini": "win-1 ansible_connection=winrm\n[server]\nnode-1\n",
      "inventory/cluster.yaml": Self.cluster,
    ])
    #expect(try read(reader).host("win-1")?.connectionProblems.count == 1)
    reader.files["inventory/host_vars/node-1.yml"] = "ansible_port: ssh"
    let error = #expect(throws: Diagnostics.self) { try read(reader) }
    #expect(error?.all.map(\.location?.file) == ["inventory/host_vars/node-1.yml"])
  }

  @Test(
    "resolves inventory paths like ansible-config", .enabled(if: Oracle.mustRun, Oracle.skipReason))
  func paths() throws {
    let folder = try ScratchFolder()
    let text = """
      [defaults]
      inventory = ./a/hosts.ini, ../b/ ,~/c,$SITE/d,${SITE}e,/f//g,$UNSET,{{CWD}}/h ; comment
      """
    let file = try folder.write(text, to: "conf/ansible.cfg")
    let variables = ["HOME": folder.file("home"), "SITE": "edge", "ANSIBLE_CONFIG": file]
    let program = try #require(Oracle.program).replacing(
      "ansible-inventory", with: "ansible-config")
    let dump = try run(
      program, ["dump", "--only-changed"], in: URL(filePath: folder.path),
      environment: variables.merging(["PATH": "/usr/bin:/bin", "LC_ALL": "C.UTF-8"]) { $1 })
    let reader = ConfiguredReader(
      files: [file: text], variables: variables, ansibleConfigurations: [file])
    let source = InventorySelection(nil, workingDirectory: folder.path, reader: reader).source
    let paths = source.split(separator: ",").map { path in
      "'\(path.hasPrefix("/") ? String(path) : folder.file(String(path)))'"
    }
    #expect(dump.output.contains("= [\(paths.joined(separator: ", "))]"), "\(source)\n\(dump.all)")
  }
}

import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("Vault-encrypted variables")
struct VaultedValuesTests {
  /// A reader that fakes decryption by dropping the header line.
  private struct Reader: SourceReader {
    var files: MemoryReader
    var isLocked = false

    func text(of path: String) throws(Diagnostic) -> String? { try files.text(of: path) }
    func names(in folder: String) -> [String]? { files.names(in: folder) }
    func decrypted(
      _ text: String, at place: HelixModel.SourceLocation, forRedaction: Bool
    ) -> [UInt8]? {
      isLocked && !forRedaction ? nil : Array(text.drop { $0 != "\n" }.dropFirst().utf8)
    }
  }

  private static let hosts = """
    all:
      vars: { user: plain }
      hosts: { w1: }
      children: { web: { hosts: { w2: } } }
    """

  private func read(_ files: [String: String], isLocked: Bool = false) throws -> Inventory {
    var all = ["inventory/hosts.yaml": Self.hosts]
    for (name, text) in files {
      all["inventory/\(name)"] = text.replacing("VAULT", with: "$ANSIBLE_VAULT;1.1;AES256")
    }
    return try InventoryReader.read(
      folder: "inventory", reader: Reader(files: MemoryReader(files: all), isLocked: isLocked))
  }

  private func value(_ name: String, of host: String, in inventory: Inventory) throws -> String? {
    let variable = try #require(inventory.host(HostName(host))?.variables[name])
    let secret = try #require(variable.value.secrets.first, "\(name) is not a secret")
    return try inventory.vaultedValues.map { store in
      String(decoding: try store.value(of: secret).reveal(), as: UTF8.self)
    }
  }

  private static let vaultFile = """
    VAULT
    user: admin
    pin: 0644
    flag: yes
    nothing:
    db: { "odd \\"key": [a, { b: c }] }
    url: "https://{{ user }}"
    """

  @Test(
    "variables in a vault file become secrets with the same values and precedence as in Ansible")
  func wholeFile() throws {
    let inventory = try read([
      "group_vars/all/vault.yml": Self.vaultFile, "group_vars/web.yml": "user: web",
    ])
    let file = "inventory/group_vars/all/vault.yml"
    let variables = try #require(inventory.host("w1")).variables
    #expect(
      variables["user"]?.value
        == .sensitive("\(secret: SecretName("ansible-vault \(file)[\"user\"]"))"))
    #expect(variables["nothing"]?.value == .null)
    #expect(inventory.host("w2")?.variables["user"]?.value == .text("web"))
    for (name, expected) in [("user", "admin"), ("pin", "420"), ("flag", "True")] {
      #expect(try value(name, of: "w1", in: inventory) == expected)
    }
    let nested = try #require(variables["db"]?.mapping?["odd \"key"]?.list?[1].mapping?["b"])
    let name = try #require(nested.value.secrets.first)
    #expect(try inventory.vaultedValues?.value(of: name) == SecretValue("c"))
    #expect(throws: Diagnostic.self, "only Ansible can render this template") {
      try value("url", of: "w1", in: inventory)
    }
  }

  @Test(
    "treats an inline !vault value as a secret named after its source location, not as a template")
  func inlineVaultValues() throws {
    let inventory = try read([
      "group_vars/all.yml": "a: { b: !vault \"VAULT\\none\", c: !vault \"VAULT\\n{{ two }}\" }",
      "host_vars/w1.yml": "d: !vault |\n  VAULT\n  three\n",
    ])
    let a = try #require(inventory.host("w1")?.variables["a"]?.mapping)
    let store = try #require(inventory.vaultedValues)
    for (key, expected) in [("b", "one"), ("c", "{{ two }}")] {
      let name = try #require(a[key]?.value.secrets.first)
      #expect(try store.value(of: name) == SecretValue(expected))
    }
    #expect(try value("d", of: "w1", in: inventory) == "three\n")
    #expect(
      try InventoryListing.list(inventory).contains(
        "‹secret ansible-vault inventory/host_vars/w1.yml:1:4›"))
  }

  @Test("resolves encrypted connection variables, directly or through vault_* references")
  func connections() throws {
    let files = [
      "group_vars/all/main.yml": "ansible_become_password: \"{{ vault_become }}\"",
      "group_vars/all/vault.yml":
        "VAULT\nvault_become: horse\nansible_user: admin\nansible_port: 2222\n",
      "host_vars/w1.yml": "ansible_host: !vault |-\n  VAULT\n  10.0.0.7\n",
    ]
    let inventory = try read(files)
    let store = try #require(inventory.vaultedValues)
    let host = try #require(inventory.host("w1")).resolvingSecrets(in: store)
    #expect(host.connection.address == "10.0.0.7")
    #expect(host.connection.user == "admin")
    #expect(host.connection.port == 2222)
    #expect(host.connection.becomeMethod.password == SecretValue("horse"))
    // Without decryption, an undefined variable is assumed to be in the vault file.
    let locked = try #require(read(files, isLocked: true).host("w1"))
    #expect(locked.connectionProblems.isEmpty)
    #expect(
      locked.connection.secrets[.becomePassword]
        == "\(secret: .vaulted(file: "inventory/group_vars/all/vault.yml").entry("vault_become"))")
  }

  @Test("an unreadable host_vars file affects only its own host")
  func unreadableHostFile() throws {
    let inventory = try read(["host_vars/w1.yml": "VAULT\n- damaged"])
    #expect(inventory.host("w2")?.connectionProblems == [])
    let host = try #require(inventory.host("w1"))
    #expect(
      host.connectionProblems.map(\.summary) == [
        "cannot parse the variables in inventory/host_vars/w1.yml, line 1"
      ])
    #expect(host.variables["user"] == nil, "the file may override it")
    #expect(host.variables.undecryptedFile == "inventory/host_vars/w1.yml")
  }

  @Test("an unreadable group_vars file affects only the group's hosts")
  func unreadableGroupFile() throws {
    let inventory = try read(["group_vars/web/vault.yml": "VAULT\n- damaged"])
    #expect(inventory.host("w1")?.connectionProblems == [])
    #expect(
      inventory.host("w2")?.connectionProblems.map(\.summary) == [
        "cannot parse the variables in inventory/group_vars/web/vault.yml, line 1"
      ])
  }

  @Test("rejects a malformed vault file without quoting its plaintext")
  func malformedVaultFile() throws {
    for text in ["a: 1\na: 2", "- canary", "canary: [", "a: !canary b"] {
      do {
        _ = try read(["group_vars/all.yml": "VAULT\n\(text)"])
        Issue.record("\(text) was read")
      } catch let error as Diagnostics {
        let output = error.all.map(\.plainText).joined()
        #expect(
          output.contains("error: cannot parse the variables in inventory/group_vars/all.yml"))
        #expect(!output.contains("canary"))
      }
    }
  }
}

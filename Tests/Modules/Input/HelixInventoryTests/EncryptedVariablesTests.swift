import HelixModel
import HelixSpec
import Testing

@testable import HelixInventory

@Suite("SOPS-encrypted variables")
struct EncryptedVariablesTests {
  private static let canary = "Y2FuYXJ5"

  private static func encryptedFile(_ lines: String) -> String {
    lines.replacing("SECRET", with: "ENC[AES256_GCM,data:\(canary),iv:a=,tag:b=,type:str]")
      + "\nsops:\n  mac: ENC[AES256_GCM,data:x,iv:a=,tag:b=,type:str]\n  version: 3.9.0\n"
  }

  private static let hosts = """
    all:
      children:
        web: { hosts: { w1: { ansible_host: 10.0.0.1 } }, children: { blue: { hosts: { w1: } } } }
        db: { hosts: { d1: { ansible_host: 10.0.0.2 } } }
    """

  private func read(_ files: [String: String]) throws -> Inventory {
    var all = ["inventory/hosts.yaml": Self.hosts]
    for (name, text) in files { all["inventory/\(name)"] = text }
    return try InventoryReader.read(folder: "inventory", reader: MemoryReader(files: all))
  }

  private func value(_ name: String, of host: String, in inventory: Inventory) throws -> Value? {
    try #require(inventory.host(HostName(host))).variables[name]?.value
  }

  private func errors(_ files: [String: String]) -> [String] {
    do {
      _ = try read(files)
      return []
    } catch let error as Diagnostics {
      return error.all.map { "\($0.location.map { "\($0): " } ?? "")\($0.summary)" }
    } catch {
      return ["\(error)"]
    }
  }

  @Test("an encrypted value becomes a secret named after its key path; other values stay plaintext")
  func names() throws {
    let inventory = try read([
      "group_vars/all.sops.yaml": Self.encryptedFile(
        """
        db:
          user: web
          password: SECRET
          "odd \\"key": SECRET
        tokens:
          - SECRET
          - ENC[AES256_GCM,data:x,iv:a=,tag:b=,type:comment]
          - a: SECRET
        empty: ""
        count: 3
        pin: ENC[AES256_GCM,data:x,iv:a=,tag:b=,type:int]
        flag: ENC[AES256_GCM,data:x,iv:a=,tag:b=,type:bool]
        """)
    ])
    let file = "inventory/group_vars/all.sops.yaml"
    let db = try #require(try value("db", of: "w1", in: inventory)?.node.mapping)
    #expect(db["user"]?.value == .text("web"))
    #expect(
      db["password"]?.value == .sensitive("\(secret: SecretName("\(file)[\"db\"][\"password\"]"))"))
    #expect(
      db["odd \"key"]?.value
        == .sensitive("\(secret: SecretName("\(file)[\"db\"][\"odd \\\"key\"]"))"))
    #expect(db["password"]?.location.description == "\(file):3:13")
    let tokens = try #require(try value("tokens", of: "d1", in: inventory)?.node.list)
    #expect(
      tokens.flatMap { $0.value.secrets } == [
        SecretName("\(file)[\"tokens\"][0]"), SecretName("\(file)[\"tokens\"][1][\"a\"]"),
      ])
    #expect(tokens.count == 2)
    #expect(try value("empty", of: "w1", in: inventory) == .text(""))
    #expect(try value("count", of: "w1", in: inventory) == .integer(3))
    #expect(try value("pin", of: "w1", in: inventory)?.containsSecret == true)
    #expect(try value("sops", of: "w1", in: inventory) == nil)
    #expect(
      try value("flag", of: "w1", in: inventory)
        == .sensitive("\(secret: SecretName("\(file)[\"flag\"]|bool"))"))
    #expect(inventory.variableSecrets.count == 6)
    #expect(inventory.warnings.isEmpty)
  }

  @Test("encrypted files override plaintext files at the same precedence level")
  func precedence() throws {
    let inventory = try read(
      [
        "group_vars/all.yaml": "a: plain\nb: plain\nc: plain\nd: plain",
        "group_vars/all.sops.yaml": Self.encryptedFile("a: all\nb: all\nc: all\nd: all"),
        "group_vars/web.sops.json":
          #"{"b": "web", "c": "web", "d": "web", "sops": {"mac": "ENC[x]"}}"#,
        "group_vars/blue.yaml": "b: blue",
        "group_vars/blue/x.yaml": "c: blue",
        "host_vars/w1.yaml": "d: host",
        "host_vars/w1.sops.yml": Self.encryptedFile("d: SECRET"),
      ].filter { $0.key != "group_vars/blue.yaml" })
    #expect(try value("a", of: "w1", in: inventory) == .text("all"))
    #expect(try value("b", of: "w1", in: inventory) == .text("web"))
    // A parent group's encrypted value overrides a child group's plaintext value.
    #expect(try value("c", of: "w1", in: inventory) == .text("web"))
    #expect(
      try value("d", of: "w1", in: inventory)?.secrets
        == [SecretName("inventory/host_vars/w1.sops.yml[\"d\"]")])
    #expect(try value("d", of: "d1", in: inventory) == .text("all"))
  }

  @Test(
    "a group can have a directory of encrypted files, but not both a .sops.yml and a .sops.yaml"
  )
  func folders() throws {
    let inventory = try read([
      "group_vars/web/a.sops.yaml": Self.encryptedFile("a: SECRET"),
      "group_vars/web/b.yaml": "a: plain",
    ])
    #expect(try value("a", of: "w1", in: inventory)?.containsSecret == true)
    #expect(
      errors([
        "group_vars/web.sops.yml": Self.encryptedFile("a: 1"),
        "group_vars/web.sops.yaml": Self.encryptedFile("a: 2"),
      ]) == [
        "inventory/group_vars/web.sops.yaml:1:1: inventory/group_vars/web.sops.yaml is ignored"
      ])
  }

  @Test("rejects unencrypted, misnamed and corrupt files without quoting their contents")
  func rejectsInvalidFiles() {
    #expect(
      errors(["group_vars/all.sops.yaml": "password: SECRET"])
        == [
          "inventory/group_vars/all.sops.yaml:1:1: inventory/group_vars/all.sops.yaml is not encrypted"
        ])
    #expect(
      errors(["group_vars/all.yaml": Self.encryptedFile("password: SECRET")]) == [
        "inventory/group_vars/all.yaml:1:1: inventory/group_vars/all.yaml is encrypted with SOPS, but "
          + "is not named like a SOPS file"
      ])
    let odd = Self.encryptedFile(
      """
      a: ENC[AES256_GCM,data:\(Self.canary),iv:a=,tag:b=,type:time]
      b: ENC[AES256_GCM,data:\(Self.canary)
      """)
    let found = errors(["group_vars/all.sops.yaml": odd])
    #expect(
      found == [
        "inventory/group_vars/all.sops.yaml:1:4: a secret cannot be an unquoted timestamp",
        "inventory/group_vars/all.sops.yaml:2:4: encrypted value is corrupt",
      ])
    #expect(!"\(found)".contains(Self.canary))
    #expect(
      errors(["group_vars/all.sops.yaml": "a: b\n\(Self.canary): \"c"]) == [
        "inventory/group_vars/all.sops.yaml:2:11: inventory/group_vars/all.sops.yaml is not "
          + "valid YAML"
      ])
    #expect(
      errors(["group_vars/all.sops.yaml": "[\(Self.canary)]"]) == [
        "inventory/group_vars/all.sops.yaml:1:1: a variables file must be a mapping, not a list"
      ])
  }

  @Test(
    "passwords, addresses and users are the only connection variables that can be encrypted")
  func connections() throws {
    let inventory = try read([
      "group_vars/all.sops.yaml": Self.encryptedFile(
        "ansible_password: SECRET\nansible_become_password: SECRET\nansible_become: true"),
      "host_vars/w1.sops.yaml": Self.encryptedFile("ansible_host: SECRET\nansible_user: SECRET"),
    ])
    let host = try #require(inventory.host("w1"))
    #expect(host.connection.password == nil)
    #expect(host.connection.address == "w1")
    let store = PasswordStore()
    let known = try host.resolvingSecrets(in: store)
    #expect(known.connection.address == "inventory/host_vars/w1.sops.yaml[\"ansible_host\"]")
    #expect(known.connection.user == "inventory/host_vars/w1.sops.yaml[\"ansible_user\"]")
    let file = "inventory/group_vars/all.sops.yaml"
    #expect(known.connection.password == SecretValue("\(file)[\"ansible_password\"]"))
    #expect(
      known.connection.becomeMethod.password == SecretValue("\(file)[\"ansible_become_password\"]"))
    let invalid = try read([
      "host_vars/w1.sops.yaml": Self.encryptedFile("ansible_port: SECRET\nansible_become: SECRET")
    ])
    #expect(
      invalid.host("w1")?.connectionProblems.map {
        "\($0.location?.description ?? ""): \($0.summary)"
      } == [
        "inventory/host_vars/w1.sops.yaml:1:15: ansible_port cannot be a secret",
        "inventory/host_vars/w1.sops.yaml:2:17: ansible_become cannot be a secret",
      ])
  }

  @Test("the inventory listing shows secret names instead of ciphertext")
  func listing() throws {
    let inventory = try read([
      "host_vars/w1.sops.yaml": Self.encryptedFile("a: SECRET\nb:\n  - SECRET")
    ]
    )
    let text = try InventoryListing.list(inventory)
    #expect(text.contains(#""a": "‹secret inventory/host_vars/w1.sops.yaml[\"a\"]›""#))
    #expect(text.contains(#""‹secret inventory/host_vars/w1.sops.yaml[\"b\"][0]›""#))
    #expect(!text.contains(Self.canary))
    #expect(!text.contains("ENC["))
  }

  /// A store that returns each secret's name as its value.
  private struct PasswordStore: SecretStore {
    func value(of name: SecretName) throws -> SecretValue { SecretValue(name.rawValue) }
  }
}

extension Value {
  fileprivate var node: YAMLNode {
    YAMLNode(self, at: SourceLocation(file: "", line: 1, column: 1))
  }
}

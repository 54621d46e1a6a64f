import Foundation
import TestSupport
import Testing

@Suite("the secrets commands")
struct SecretsCommandTests {
  static let plaintext = """
    # how we reach the database
    db:
      user: 'admin'   # not root
      password: "hunter2-hunter2"
      ports: [5432, 5433]

    motd: |
      two
      lines
    motd_unencrypted: welcome

    """

  @Test("keygen writes a file with mode 600, prints the public key, and overwrites nothing")
  func keygen() throws {
    let fixture = try SecretsFixture()
    let created = try fixture.secrets("keygen", "-o", "age.key")
    #expect(created.status == 0, "\(created.all)")
    #expect(created.output.hasPrefix("age1") && created.output.split(separator: "\n").count == 1)
    let path = fixture.folder.appendingPathComponent("age.key").path
    let mode = try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
    #expect(mode == 0o600)
    let text = try fixture.text("age.key")
    let again = try fixture.secrets("keygen", "-o", "age.key")
    #expect(again.status == 1)
    #expect(again.errors.contains("already exists"))
    #expect(try fixture.text("age.key") == text)
    let hybrid = try fixture.secrets("keygen", "--pq", "-o", "pq.key")
    #expect(hybrid.output.hasPrefix("age1pq1"))
    #expect(try fixture.text("pq.key").contains("\nAGE-SECRET-KEY-PQ-1"))
  }

  @Test("decrypt prints exactly the original plaintext")
  func roundTrip() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.writeEncrypted(Self.plaintext, at: "secrets/a.yaml")
    let sealed = try fixture.text("secrets/a.yaml")
    #expect(!sealed.contains("hunter2") && sealed.contains("motd_unencrypted: welcome\n"))
    let decrypted = try fixture.secrets("decrypt", "secrets/a.yaml")
    #expect(decrypted.status == 0 && decrypted.errors.isEmpty, "\(decrypted.all)")
    #expect(decrypted.output == Self.plaintext)
    let part = try fixture.secrets("decrypt", "--extract", #"["db"]["password"]"#, "secrets/a.yaml")
    #expect(part.output == "hunter2-hunter2")
    #expect(try fixture.secrets("decrypt", "-i", "secrets/a.yaml").status == 0)
    #expect(try fixture.text("secrets/a.yaml") == Self.plaintext)
  }

  @Test("uses the same exit codes as sops")
  func exitStatuses() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.writeEncrypted(Self.plaintext, at: "secrets/a.yaml")
    let sealed = try fixture.text("secrets/a.yaml")
    let decrypt = { try fixture.secrets("decrypt", "secrets/a.yaml").status }
    #expect(
      try fixture.secrets("decrypt", "secrets/a.yaml", with: ["SOPS_AGE_KEY_FILE": "/none"]).status
        == 128)
    try fixture.write(sealed.replacing("welcome", with: "goodbye"), to: "secrets/a.yaml")
    #expect(try decrypt() == 51)
    try fixture.write(
      sealed.replacing("data:", with: "data:AA", maxReplacements: 2), to: "secrets/a.yaml")
    #expect(try decrypt() == 25)
    try fixture.write(sealed, to: "secrets/a.yaml")
    #expect(try fixture.secrets("decrypt", "--extract", #"["no"]"#, "secrets/a.yaml").status == 91)
    #expect(try fixture.secrets("decrypt", "secrets/none.yaml").status == 100)
    #expect(try fixture.secrets("encrypt", "secrets/a.yaml").status == 203)
    try fixture.write("", to: "secrets/empty.yaml")
    #expect(try fixture.secrets("encrypt", "secrets/empty.yaml").status == 92)
    try fixture.write("a: 1\n", to: "elsewhere.yaml")
    #expect(try fixture.secrets("encrypt", "elsewhere.yaml").status == 1)
  }

  @Test("set takes the value from stdin, and every other value keeps its ciphertext")
  func set() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.writeEncrypted(Self.plaintext, at: "secrets/a.yaml")
    let before = try fixture.text("secrets/a.yaml").split(separator: "\n")
    let path = #"["db"]["password"]"#
    let set = try fixture.secrets("set", "secrets/a.yaml", path, input: "correct horse\n")
    #expect(set.status == 0 && set.output.isEmpty, "\(set.all)")
    let after = try fixture.text("secrets/a.yaml").split(separator: "\n")
    let changed = zip(before, after).filter { $0 != $1 }.map { $0.1.prefix(16) }
    #expect(before.count == after.count)
    #expect(
      changed.allSatisfy {
        ["  password: \"ENC", "    lastmodified", "    mac: ENC[AES"].contains($0)
      })
    #expect(
      try fixture.secrets("decrypt", "--extract", path, "secrets/a.yaml").output == "correct horse")
    #expect(
      try fixture.secrets(
        "set", "--json", "secrets/a.yaml", #"["db"]["ports"][1]"#, input: "9007199254740993"
      )
      .status == 0)
    let number = try fixture.secrets("decrypt", "secrets/a.yaml")
    #expect(number.output.contains("ports: [5432, 9007199254740993]\n"), "\(number.all)")
    try fixture.writeEncrypted("note: [] # why\npw: x\n", at: "secrets/empty.yaml")
    #expect(
      try fixture.secrets("set", "secrets/empty.yaml", #"["note"]"#, input: "NEW").status == 0)
    let noted = try fixture.secrets("decrypt", "secrets/empty.yaml")
    #expect(noted.output == "note: \"NEW\" # why\npw: x\n", "\(noted.all)")
  }

  @Test("set creates a missing file after the user adds the suggested SOPS rule")
  func setInNewFile() throws {
    let fixture = try SecretsFixture()
    try #require(try fixture.secrets("keygen", "-o", "age.key").status == 0)
    let (file, path) = ("secrets/new.sops.yaml", #"["db"]["pass: word"]"#)
    let refused = try fixture.secrets("set", file, path, input: "x")
    let rule = try #require(
      refused.errors.firstMatch(of: /\.sops\.yaml: (creation_rules: .*)/), "\(refused.all)")
    try fixture.write("\(rule.1)\n", to: ".sops.yaml")
    let set = try fixture.secrets("set", file, path, input: "007\n#'two'\n")
    #expect(set.status == 0 && set.errors == "created \(file)\n", "\(set.all)")
    #expect(try !fixture.text(file).contains("'two'"))
    #expect(try fixture.secrets("decrypt", "--extract", path, file).output == "007\n#'two'")
    #expect(try fixture.secrets("set", "secrets/list.yaml", #"["a"][0]"#, input: "x").status == 64)
  }

  @Test("a SOPS-encrypted host address is used to connect but is redacted in messages")
  func secretAddress() throws {
    let fixture = try SecretsFixture()
    let recipient = try fixture.prepare()
    let path = "inventory/host_vars/pi-1.sops.yaml"
    try fixture.write("[server]\npi-1 ansible_port=1\n", to: "inventory/hosts.ini")
    try fixture.write(
      "creation_rules: [{ path_regex: sops.yaml$, age: \(recipient) }]\n",
      to: ".sops.yaml")
    try fixture.writeEncrypted("ansible_host: 127.0.0.1\nansible_user: somebody\n", at: path)
    let ran = try fixture.helix(["exec", "pi-1", "--", "true"])
    #expect(ran.status == 255 && ran.errors.contains("connection refused"), "\(ran.all)")
    #expect(ran.errors.contains("‹secret \(path)[\"ansible_host\"]›"), "\(ran.all)")
    #expect(!ran.all.contains("127.0.0.1") && !ran.all.contains("somebody"), "\(ran.all)")
  }

  @Test("edit keeps unchanged values, and leaves no plaintext behind")
  func edit() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.writeEncrypted(Self.plaintext, at: "secrets/a.yaml")
    let before = try fixture.text("secrets/a.yaml").split(separator: "\n")
    let editor = try fixture.editor(
      #"echo "$1" >"$HOME/where"; sed -i 's/hunter2-hunter2/new/' "$1""#)
    let edited = try fixture.secrets("edit", "secrets/a.yaml", with: editor)
    #expect(edited.status == 0, "\(edited.all)")
    let after = try fixture.text("secrets/a.yaml").split(separator: "\n")
    #expect(zip(before, after).count { $0 != $1 } <= 3)
    let place = try fixture.text("home/where").trimmingCharacters(in: .newlines)
    #expect(place.hasPrefix("/dev/shm/") || place.hasPrefix("/run/user/"))
    #expect(!FileManager.default.fileExists(atPath: place))
    let idle = try fixture.secrets("edit", "secrets/a.yaml", with: try fixture.editor("true"))
    #expect(idle.status == 200, "\(idle.all)")
    let broken = try fixture.secrets(
      "edit", "secrets/a.yaml", with: try fixture.editor(#"echo 'x: [' >>"$1""#))
    #expect(broken.status != 0)
    #expect(try fixture.text("secrets/a.yaml").split(separator: "\n") == after)
  }

  @Test(
    "rotate revokes a removed recipient's access, and lists the values that the recipient could read"
  )
  func rotate() throws {
    let fixture = try SecretsFixture()
    let first = try fixture.prepare()
    try fixture.writeEncrypted(Self.plaintext, at: "secrets/a.yaml")
    try fixture.writeEncrypted("token: abc\n", at: "secrets/b.yaml")
    let other = try fixture.secrets("keygen", "-o", "other.key").output
      .trimmingCharacters(in: .newlines)
    let files = ["secrets/a.yaml", "secrets/b.yaml"]
    let before = try files.map(fixture.text)
    let dry = try fixture.helix(
      ["secrets", "rotate", "--add-age", other, "--remove-age", first, "--dry-run"] + files)
    #expect(dry.status == 0, "\(dry.all)")
    #expect(try files.map(fixture.text) == before)
    try fixture.write("no: sops\n", to: "secrets/plain.yaml")
    let failed = try fixture.helix(
      ["secrets", "rotate", "--add-age", other] + files + ["secrets/plain.yaml"])
    #expect(failed.status == 1)
    #expect(try files.map(fixture.text) == before, "a failed rotation must change no file")
    let rotated = try fixture.helix(
      ["secrets", "rotate", "--add-age", other, "--remove-age", first] + files)
    #expect(rotated.status == 0, "\(rotated.all)")
    #expect(rotated.output.contains(#"secrets/a.yaml ["db"]["password"]"#), "\(rotated.all)")
    #expect(rotated.output.contains(#"secrets/b.yaml ["token"]"#))
    #expect(!rotated.output.contains("motd_unencrypted"))
    #expect(try fixture.secrets("decrypt", "secrets/a.yaml").status == 128)
    let otherIdentity = [
      "SOPS_AGE_KEY_FILE": fixture.folder.appendingPathComponent("other.key").path
    ]
    #expect(
      try fixture.secrets("decrypt", "secrets/a.yaml", with: otherIdentity).output == Self.plaintext
    )
    let unknownRecipient = try fixture.secrets(
      "rotate", "--remove-age", first, "secrets/a.yaml", with: otherIdentity)
    #expect(
      unknownRecipient.status == 1
        && unknownRecipient.errors.contains("none of the files has the recipient"),
      "\(unknownRecipient.all)")
    let lastRecipient = try fixture.secrets(
      "rotate", "--remove-age", other, "secrets/a.yaml", with: otherIdentity)
    #expect(
      lastRecipient.status == 1 && lastRecipient.errors.contains("cannot remove all recipients"),
      "\(lastRecipient.all)")
  }

  @Test("updatekeys sets a file's recipients from .sops.yaml and changes nothing else")
  func updateKeys() throws {
    let fixture = try SecretsFixture()
    let first = try fixture.prepare()
    try fixture.writeEncrypted(Self.plaintext, at: "secrets/a.yaml")
    let before = try fixture.text("secrets/a.yaml")
    let other = try fixture.secrets("keygen", "-o", "other.key").output
      .trimmingCharacters(in: .newlines)
    let rules = try fixture.text(".sops.yaml").replacing(first, with: "\(first),\(other)")
    try fixture.write(rules, to: ".sops.yaml")
    #expect(try fixture.secrets("check").status == 1)
    let asked = try fixture.secrets("updatekeys", "secrets/a.yaml")
    #expect(
      asked.status == 1 && asked.errors.contains("cannot prompt for approval"), "\(asked.all)")
    let updated = try fixture.secrets("updatekeys", "-y", "secrets/a.yaml")
    #expect(updated.status == 0 && updated.output.contains("+ age \(other)"), "\(updated.all)")
    let lines = Set(try fixture.text("secrets/a.yaml").split(separator: "\n"))
    for line in before.split(separator: "\n") where line.contains("ENC[") || line.contains("lastm")
    {
      #expect(lines.contains(line))
    }
    #expect(try fixture.secrets("check").status == 0)
  }

  @Test("generate never replaces a secret, even if its file cannot be decrypted")
  func generate() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    let created = try fixture.secrets(
      "generate", "k3s-token", "--file", "secrets/cluster.sops.yaml")
    #expect(created.status == 0, "\(created.all)")
    let text = try fixture.text("secrets/cluster.sops.yaml")
    let again = try fixture.secrets("generate", "k3s-token", "--file", "secrets/cluster.sops.yaml")
    #expect(again.status == 1 && again.errors.contains("already"), "\(again.all)")
    let withoutKey = try fixture.secrets(
      "generate", "other", "--file", "secrets/cluster.sops.yaml",
      with: ["SOPS_AGE_KEY_FILE": "/none"])
    #expect(withoutKey.status == 128)
    #expect(try fixture.text("secrets/cluster.sops.yaml") == text)
    try fixture.write("from a folder", to: "secrets/in-the-folder")
    let elsewhere = try fixture.secrets(
      "generate", "in-the-folder", "--file", "secrets/cluster.sops.yaml")
    #expect(elsewhere.status == 1 && elsewhere.errors.contains("already"), "\(elsewhere.all)")
    let value = try fixture.secrets(
      "decrypt", "--extract", #"["k3s-token"]"#, "secrets/cluster.sops.yaml")
    #expect(value.output.count == 52)
    let second = try fixture.secrets("generate", "other", "--file", "secrets/cluster.sops.yaml")
    #expect(second.status == 0, "\(second.all)")
    let same = try fixture.secrets(
      "decrypt", "--extract", #"["k3s-token"]"#, "secrets/cluster.sops.yaml")
    #expect(same.output == value.output)
  }

  @Test("encrypt reports a .sops.yaml without creation rules")
  func withoutRules() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.write("", to: ".sops.yaml")
    try fixture.write("a: 1\n", to: "plain.yaml")
    let refused = try fixture.secrets("encrypt", "plain.yaml")
    #expect(refused.status != 0)
    #expect(refused.errors.contains(".sops.yaml has no creation_rules"), "\(refused.all)")
  }

  @Test(
    "check finds an encrypted file that is truncated before its SOPS metadata",
    arguments: ["a.yaml", "a.json", "a.env", "a.bin"])
  func truncatedFile(name: String) throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    let text = ["a.json": "{\"a\": \"one\", \"b\": \"two\"}", "a.env": "A=one\nB=two\n"]
    try fixture.writeEncrypted(text[name] ?? "a: one\nb: two\n", at: "secrets/\(name)")
    #expect(try fixture.secrets("check", "secrets/\(name)").status == 0)
    // Use a path that no rule matches, so that only the truncation can fail the check.
    let whole = try fixture.text("secrets/\(name)")
    let end = try #require(whole.range(of: "sops"))
    try fixture.write(String(whole[..<end.lowerBound]), to: "elsewhere/\(name)")
    let found = try fixture.secrets("check", "elsewhere/\(name)")
    #expect(found.status == 1, "\(found.all)")
    #expect(found.errors.hasPrefix("elsewhere/\(name):"), "\(found.all)")
    #expect(!found.errors.contains("secrets encrypt"), "encrypting it again would lose data")
  }

  @Test("refuses to encrypt content that would not decrypt to the same bytes")
  func refusesLossyEncryption() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    for (name, text, status) in [
      ("a.yaml", "a: 123456789012345678901234567890\n", Int32(23)),
      ("b.json", "{\"a\": 18446744073709551615}", 23), ("c.yaml", "a: 1\n---\nsops: {x: 1}\n", 203),
    ] {
      try fixture.write(text, to: "secrets/\(name)")
      let ran = try fixture.secrets("encrypt", "-i", "secrets/\(name)")
      #expect(ran.status == status, "\(name) \(ran.all)")
      #expect(try fixture.text("secrets/\(name)") == text)
    }
    try fixture.writeEncrypted("A=1\n", at: "secrets/d.env")
    #expect(try fixture.secrets("set", "secrets/d.env", #"["A"]"#, input: #"C:\new"#).status == 23)
  }

  @Test("a key command receives the recipient in SOPS_AGE_RECIPIENT")
  func keyProgram() throws {
    let fixture = try SecretsFixture()
    let recipient = try fixture.prepare()
    try fixture.writeEncrypted(Self.plaintext, at: "secrets/a.yaml")
    let program = "sh -c 'test \"$SOPS_AGE_RECIPIENT\" = \(recipient) && cat age.key'"
    for variable in ["SOPS_AGE_KEY_CMD", "SOPS_AGE_SSH_PRIVATE_KEY_CMD"] {
      let opened = try fixture.secrets(
        "decrypt", "secrets/a.yaml", with: ["SOPS_AGE_KEY_FILE": "", variable: program])
      #expect(opened.output == Self.plaintext, "\(opened.all)")
    }
  }

  @Test("reads the public key of a passphrase-protected PEM key from its .pub file")
  func encryptedPEMKey() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.writeEncrypted(Self.plaintext, at: "secrets/a.yaml")
    for (source, name) in [("rsa-pem-locked", "id_rsa"), ("rsa.pub", "id_rsa.pub")] {
      let file: URL = repository.appending(
        path: "Tests/Modules/Access/HelixAgeTests/Fixtures/\(source)")
      try fixture.write(String(contentsOf: file, encoding: .utf8), to: "home/.ssh/\(name)")
      // The file is encrypted for a different recipient, so decryption fails without prompting for the passphrase.
      let result = try fixture.secrets("decrypt", "secrets/a.yaml", with: ["SOPS_AGE_KEY_FILE": ""])
      #expect(result.status == 128, "\(result.all)")
      #expect(result.errors.contains("cannot determine the public key") == (name == "id_rsa"))
    }
  }

  @Test("SOPS_AGE_KEY can hold a whole key file")
  func keyInEnvironment() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.writeEncrypted(Self.plaintext, at: "secrets/a.yaml")
    let opened = try fixture.secrets(
      "decrypt", "secrets/a.yaml",
      with: ["SOPS_AGE_KEY_FILE": "", "SOPS_AGE_KEY": try fixture.text("age.key")])
    #expect(opened.status == 0, "\(opened.all)")
    let others = try fixture.secrets(
      "updatekeys", "-y", "secrets/a.yaml",
      with: ["SOPS_AGE_RECIPIENTS": try fixture.secrets("keygen", "-o", "o.key").output])
    #expect(others.output.contains("its recipients match its rule"), "\(others.all)")
  }

  @Test("doctor shows a file's SOPS creation rule and explains decryption problems")
  func doctor() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.writeEncrypted(Self.plaintext, at: "secrets/a.yaml")
    let healthy = try fixture.secrets("doctor", "--offline", "secrets/a.yaml")
    #expect(healthy.status == 0, "\(healthy.all)")
    #expect(healthy.output.contains("1 scanned, 1 encrypted, 1 of them for an identity"))
    #expect(healthy.output.contains(#"path_regex "^secrets/" matches "secrets/a.yaml""#))
    let other = try fixture.secrets("keygen", "-o", "other.key")
    try #require(other.status == 0)
    let stray = try fixture.secrets(
      "doctor", "--offline",
      with: [
        "SOPS_AGE_KEY_FILE": fixture.folder.appendingPathComponent("age.key").path,
        "SOPS_AGE_KEY": String(try fixture.text("other.key").split(separator: "\n").last ?? ""),
      ])
    #expect(
      stray.errors.contains(
        "the identity from SOPS_AGE_KEY cannot decrypt any file in this repository"), "\(stray.all)"
    )
    let none = try fixture.secrets("doctor", "--offline", with: ["SOPS_AGE_KEY_FILE": "/none"])
    #expect(none.status == 1 && none.errors.contains("this machine has no age identity"))
  }
}

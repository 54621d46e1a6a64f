import Foundation
import TestSupport
import Testing

/// The tests of `secrets check`.
extension SecretsCommandTests {
  @Test("check skips invalid YAML only in Helm chart templates")
  func helmTemplates() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.git("init", "-q")
    try fixture.write("home\ntmp\nage.key\n", to: ".gitignore")
    let template = "{{ include \"common.ingress\" (dict\n  \"name\" \"web\"\n) }}\n"
    try fixture.write(template, to: "secrets/chart/templates/ingress.yaml")
    let outsideChart = try fixture.secrets("check")
    #expect(outsideChart.errors.contains("templates/ingress.yaml"), "\(outsideChart.all)")
    try fixture.write("{}\n", to: "secrets/chart/Chart.yaml")
    let inChart = try fixture.secrets("check")
    #expect(inChart.status == 0, "\(inChart.all)")
    try fixture.write("password: oops-in-plain\n", to: "secrets/chart/templates/secret.yaml")
    let plain = try fixture.secrets("check")
    #expect(plain.status == 1 && plain.errors.contains("templates/secret.yaml"), "\(plain.all)")
  }

  @Test(
    "check finds plaintext secrets, private keys, wrong recipients, and values added without SOPS")
  func check() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.writeEncrypted(Self.plaintext, at: "secrets/a.yaml")
    try fixture.git("init", "-q")
    try fixture.write("home\ntmp\nage.key\n", to: ".gitignore")
    // Jinja templates do not count as plaintext secrets.
    try fixture.write(
      "# {{ a |\n#   b }}\npassword: \"{{ vault.password }}\"\n", to: "secrets/filled.yaml")
    try fixture.write("{% if a %}\nuser: app\n{% endif %}\n", to: "secrets/db.yaml.j2")
    let clean = try fixture.secrets("check")
    #expect(clean.status == 0, "\(clean.all)")
    try fixture.write("home\ntmp\n", to: ".gitignore")
    try fixture.write("password: oops-in-plain\n", to: "secrets/b.yaml")
    let sealed = try fixture.text("secrets/a.yaml")
    try fixture.write("added: oops-in-plain\n" + sealed, to: "secrets/a.yaml")
    let found = try fixture.secrets("check")
    #expect(found.status == 1)
    #expect(found.errors.contains("age.key:3:1: error: git would commit this age identity"))
    #expect(found.errors.contains("secrets/b.yaml:1:11: error: this file is not encrypted"))
    #expect(found.errors.contains("secrets/a.yaml:1:8: error: [\"added\"] is a plaintext value"))
    #expect(!found.all.contains("oops") && !found.all.contains("AGE-SECRET-KEY-1"), "\(found.all)")
    try fixture.write(
      "age.key:age-secret-key:3\nsecrets/a.yaml:sops:1\nsecrets/b.yaml:sops:2\n",
      to: ".gitleaksignore")
    let left = try fixture.secrets("check")
    #expect(left.errors.hasPrefix("secrets/b.yaml:1:11: error"), "\(left.all)")
    #expect(left.output.hasSuffix("1 problem found.\n"), "\(left.all)")
  }

  @Test("check reports Secrets but not ConfigMaps under the SOPS rule from Flux's guide")
  func checkWithEncryptedRegex() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.write(
      """
      creation_rules:
        - path_regex: .*\\.yaml
          encrypted_regex: ^(data|stringData)$
          age: age1f7ppj7ce2g4mxlj2ex4ane3kpyv8035vlc4859skeg9qwuym2dtqf8deyn

      """, to: ".sops.yaml")
    try fixture.write("- hosts: all\n  vars: { data: 1 }\n", to: "playbooks/site.yaml")
    let object = "apiVersion: v1\nkind: ConfigMap\ndata: { greeting: hello }\n"
    try fixture.write(object, to: "manifests/motd.yaml")
    let clean = try fixture.secrets("check", "playbooks/site.yaml", "manifests/motd.yaml")
    #expect(clean.status == 0, "\(clean.all)")
    let rules = try fixture.text(".sops.yaml")
    try fixture.write(rules.replacing("stringData", with: "stringData|greeting"), to: ".sops.yaml")
    #expect(try fixture.secrets("check", "manifests/motd.yaml").status == 1)
    try fixture.write(rules, to: ".sops.yaml")
    let secret = object.replacing("ConfigMap", with: "Secret")
    try fixture.write("\(object)---\n\(secret)", to: "manifests/motd.yaml")
    let found = try fixture.secrets("check", "manifests/motd.yaml")
    #expect(found.status == 1 && found.errors.hasPrefix("manifests/motd.yaml:7:19"), "\(found.all)")
  }

  @Test("check reports unreadable files and inspects staged content")
  func checkUnreadableAndStagedFiles() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.git("init", "-q")
    try fixture.write("home\ntmp\nage.key\n", to: ".gitignore")
    #expect(try fixture.secrets("check", "secrets/none.yaml").status == 100)
    try fixture.write("a: [unclosed\n", to: "secrets/broken.yaml")
    #expect(try fixture.secrets("check").status == 1)
    try fixture.write("a: staged-in-plain\n", to: "secrets/broken.yaml")
    try fixture.git("add", "secrets/broken.yaml")
    #expect(try fixture.secrets("encrypt", "-i", "secrets/broken.yaml").status == 0)
    let staged = try fixture.secrets("check")
    #expect(staged.status == 1 && staged.errors.contains("secrets/broken.yaml"), "\(staged.all)")
    try fixture.git("add", "secrets/broken.yaml")
    #expect(try fixture.secrets("check").status == 0)
    let key = try #require(try fixture.text("age.key").split(separator: "\n").last)
    try fixture.write("env:\n  KEY: \"\(key)\"\n", to: "ci.yaml")
    let found = try fixture.secrets("check")
    #expect(found.errors.contains("ci.yaml:2:1: error: git would commit this age identity"))
    try fixture.write("a word about AGE-SECRET-KEY-1 alone is none\n", to: "ci.yaml")
    #expect(try fixture.secrets("check").status == 0)
  }

  @Test("check finds a large plaintext file", .long)
  func largePlaintextFile() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    let line = "password: \(String(repeating: "x", count: 1 << 20))\n"
    let large = (0..<17).map { "\($0)-\(line)" }.joined()
    for name in ["secrets/dump.yaml", "secrets/dump.sql", "elsewhere/dump.yaml"] {
      try fixture.write(large, to: name)
    }
    try fixture.git("init", "-q")
    try fixture.write("home\ntmp\nage.key\n", to: ".gitignore")
    let found = try fixture.secrets("check")
    #expect(found.errors.contains("secrets/dump.yaml:1:13: error: this file is not encrypted"))
    #expect(found.errors.contains("secrets/dump.sql:1:1: error: this file is not encrypted"))
    #expect(!found.errors.contains("elsewhere"), "\(found.errors)")
  }

  @Test("check reports a file name that is not valid UTF-8")
  func unreadableName() throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.git("init", "-q")
    let created = try run(
      "/bin/sh", ["-c", "echo a: 1 >\"$(printf 'caf\\351.yaml')\""], in: fixture.folder)
    #expect(created.status == 0)
    #expect(try fixture.secrets("check").errors.contains("is not valid UTF-8"))
  }
}

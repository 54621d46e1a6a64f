import Foundation
import TestSupport
import Testing

@Suite("files in which nothing is encrypted")
struct NothingEncryptedTests {
  private static let exposedFiles: [String: String] = [
    "private/token.yaml": "k3s-token: canary\n",
    "inventory/group_vars/all.sops.yaml": "# A comment\ndb: { login: canary }\n",
    "vars/app.sops.json": "{ \"kind\": \"app\", \"login\": \"canary\" }\n",
    "app/.sops.env": "LOGIN=canary\n", "app/db.sops.ini": "[db]\nlogin = canary\n",
  ]

  private let fixture: SecretsFixture
  private let recipient: String

  /// Creates a project whose only rule is the usual one for Kubernetes Secrets.
  init() throws {
    fixture = try SecretsFixture()
    recipient = try fixture.prepare()
    try fixture.write(
      "creation_rules: [{ encrypted_regex: ^(data|stringData)$, age: \(recipient) }]\n",
      to: ".sops.yaml")
    try fixture.write(
      "[server]\ncp-1 ansible_host=127.0.0.1 ansible_port=1\n", to: "inventory/hosts")
    try fixture.write(
      """
      cluster: home
      k3s: { version: v1.34.3+k3s1, servers: server, token: { secret: k3s-token } }
      secrets: { files: [private/token.yaml] }
      """, to: "inventory/cluster.yaml")
    try fixture.write("- { hosts: all, roles: [helix.infra.k3s] }\n", to: "playbooks/site.yaml")
    try fixture.write("home\ntmp\nage.key\n", to: ".gitignore")
    try fixture.git("init", "-q")
  }

  private func writeWithSOPS(_ text: String, to path: String, _ options: [String] = []) throws {
    try fixture.write(text, to: path)
    let result = try run("sops", ["-e", "-i"] + options + [path], in: fixture.folder)
    try #require(result.status == 0, "\(result.all)")
  }

  private func expectReport(of paths: [String], as severity: String, in result: ProcessResult) {
    for path in paths {
      let message = "\(severity): no value in \(path) is encrypted"
      #expect(result.errors.ranges(of: message).count == 1, "\(result.all)")
    }
    #expect(!result.all.contains("canary"), "\(result.all)")
  }

  @Test("check fails before sops has run, with or without a rule")
  func beforeSOPS() throws {
    for (path, text) in Self.exposedFiles { try fixture.write(text, to: path) }
    for _ in ["with rules", "without rules"] {
      let result = try fixture.secrets("check")
      #expect(result.status == 1)
      expectReport(of: Array(Self.exposedFiles.keys), as: "error", in: result)
      try fixture.write("{}\n", to: ".sops.yaml")
    }
  }

  @Test("check fails if sops has only added its metadata", .needsProgram("sops"))
  func afterSOPS() throws {
    let files = Self.exposedFiles.merging(["vars/other.yaml": "login: canary\n"]) { $1 }
    for (path, text) in files { try writeWithSOPS(text, to: path) }
    try writeWithSOPS(
      "LOGIN=canary\n", to: ".env.production", ["--input-type=dotenv", "--output-type=dotenv"])
    try writeWithSOPS(
      "apiVersion: v1\nkind: Secret\nstringData: { a: canary }\n", to: "secret.yaml",
      ["--encrypted-regex=^password$"])
    try writeWithSOPS("apiVersion: v1\nkind: Namespace\n", to: "namespace.sops.yaml")
    let result = try fixture.secrets("check")
    expectReport(of: files.keys + [".env.production", "secret.yaml"], as: "error", in: result)
    #expect(result.status == 1 && result.output.hasSuffix(" 8 problems found.\n"), "\(result.all)")
  }

  @Test("plan and validate warn, and the fix encrypts the file", .needsProgram("sops"))
  func warnsUntilFixed() throws {
    let paths = ["private/token.yaml", "inventory/group_vars/all.sops.yaml"]
    for path in paths { try writeWithSOPS(try #require(Self.exposedFiles[path]), to: path) }
    expectReport(of: paths, as: "warning", in: try fixture.helix(["plan"]))
    let validated = try fixture.helix(["validate"])
    #expect(validated.status == 0, "\(validated.all)")
    expectReport(of: paths, as: "warning", in: validated)

    try fixture.write("creation_rules: [{ age: \(recipient) }]\n", to: ".sops.yaml")
    for path in paths {
      for command in ["decrypt", "encrypt"] {
        #expect(validated.errors.contains("helix-infra secrets \(command) -i \(path)"))
        #expect(try fixture.secrets(command, "-i", path).status == 0)
      }
    }
    #expect(try fixture.secrets("check").status == 0)
    #expect(try fixture.helix(["validate"]).errors == "")
  }

  @Test(
    "check fails for a file without a known extension, until the printed fix has run",
    .needsProgram("sops"),
    arguments: [
      ("other/group_vars/all", "yaml", "login: canary\n"),
      ("other/host_vars/cp-1", "json", "{ \"login\": \"canary\" }\n"),
      (".env.production", "dotenv", "LOGIN=canary\n"),
      (".env.sops.prod", "dotenv", "LOGIN=canary\n"),
    ])
  func unknownExtension(path: String, format: String, text: String) throws {
    try writeWithSOPS(text, to: path, ["--input-type=\(format)", "--output-type=\(format)"])
    let result = try fixture.secrets("check")
    expectReport(of: [path], as: "error", in: result)

    try fixture.write("creation_rules: [{ age: \(recipient) }]\n", to: ".sops.yaml")
    for command in ["decrypt", "encrypt"] {
      #expect(result.errors.contains("secrets \(command) -i --input-type \(format) \(path)"))
      #expect(try fixture.secrets(command, "-i", "--input-type", format, path).status == 0)
    }
    #expect(try fixture.secrets("check").status == 0)
  }

  @Test("check fails for dotenv names with a suffix, and for a secret in braces")
  func disguisedValues() throws {
    let files: [String: String] = [
      ".env.sops.prod": "LOGIN=canary\n", "prod.sops.env.local": "LOGIN=canary\n",
      "private/token.yaml": "k3s-token: \"{{canary}}\"\n",
    ]
    for (path, text) in files { try fixture.write(text, to: path) }
    try fixture.write("{}\n", to: ".sops.yaml")
    expectReport(of: Array(files.keys), as: "error", in: try fixture.secrets("check"))
  }

  @Test("check fails for a kustomization only if it has secret literals", .needsProgram("sops"))
  func kustomizations() throws {
    let files: [String: String] = [
      "a/kustomization.yaml": "resources: [a.yaml]\n",
      "b/base.yaml": "kind: Kustomization\nresources: [a.yaml]\n",
      "c/part.yaml": "kind: Component\nsecretGenerator: [{ name: a, envs: [a.env] }]\n",
      "d/kustomization.yaml": "secretGenerator: [{ name: a, literals: [login=canary] }]\n",
    ]
    for (path, text) in files { try writeWithSOPS(text, to: path) }
    let result = try fixture.secrets("check")
    expectReport(of: ["d/kustomization.yaml"], as: "error", in: result)
    #expect(result.output.hasSuffix(" 1 problem found.\n"), "\(result.all)")
  }

  @Test("validate warns about the target of a symbolic link in secrets.files")
  func symbolicLink() throws {
    try fixture.write("k3s-token: canary\n", to: "private/real.yaml")
    let link = try run("ln", ["-s", "real.yaml", "private/token.yaml"], in: fixture.folder)
    try #require(link.status == 0, "\(link.all)")
    let errors: String = try fixture.helix(["validate"]).errors
    #expect(errors.ranges(of: "private/real.yaml is encrypted").count == 1, "\(errors)")
  }

  @Test("check fails for the staged version of a file")
  func staged() throws {
    try fixture.write("k3s-token: canary\n", to: "private/token.yaml")
    try fixture.git("add", "private/token.yaml")
    try fixture.write("", to: "private/token.yaml")
    let result = try fixture.secrets("check")
    #expect(
      result.status == 1 && result.errors.contains("git add private/token.yaml"), "\(result.all)")
  }

  @Test("check accepts ordinary variables, manifests, vault data and files without values")
  func harmlessFiles() throws {
    let vault = "$ANSIBLE_VAULT;1.1;AES256\n  6162\n"
    let anchors: String =
      "keys: [&a \(recipient)]\ncreation_rules: [{ key_groups: [{ age: [*a] }] }]\n"
    let files: [String: String] = [
      "private/token.yaml": "# None yet.\n", "vars/empty.sops.yaml": "a: ''\nb:\n",
      "vars/plain.yaml": "user: app\nsops: { version: 3.9 }\n", "app/plain.env": "USER=app\n",
      "vars/reference.sops.yaml": "login: '{{ vault_login }}'\n", "vars/vault.sops.yaml": vault,
      "vars/inline.sops.yaml": "user: app\nlogin: !vault |\n  \(vault)",
      "manifests/motd.sops.yaml": "apiVersion: v1\nkind: ConfigMap\ndata: { a: b }\n",
      "manifests/empty.sops.yaml": "apiVersion: v1\nkind: Secret\nmetadata: { name: a }\n",
      "other/.sops.yaml": "creation_rules: [{ age: \(recipient) }]\n",
      "other/production.sops.yaml": "creation_rules: [{ age: \(recipient) }]\n",
      "other/play.sops.yaml": "- hosts: all\n", "docs/using.sops.md": "Text\n",
      "old.sops.d/plain.yaml": "user: app\n", "app/prod.sops.env.example": "LOGIN=example\n",
      "other/.sops.yml": anchors, "other/ci.sops.yaml": anchors,
    ]
    for (path, text) in files { try fixture.write(text, to: path) }
    try fixture.write(
      "creation_rules: [{ path_regex: ^none/, age: \(recipient) }]\n", to: ".sops.yaml")
    let result = try fixture.secrets("check")
    #expect(result.status == 0, "\(result.all)")
  }
}

import Foundation
import TestSupport
import Testing

@Suite("plaintext secrets and the fingerprint key stay out of git")
struct PlainSecretsTests {
  private let fixture: SecretsFixture

  init() throws {
    fixture = try SecretsFixture()
    try fixture.git("init", "-q")
    try fixture.write("home\ntmp\n", to: ".gitignore")
  }

  private func expectFound(_ path: String, _ arguments: [String] = []) throws {
    let ran = try fixture.helix(["secrets", "check"] + arguments)
    #expect(ran.status == 1 && ran.errors.contains("\(path):1:1: error: git would"), "\(ran.all)")
    #expect(
      ran.output.hasSuffix(" 1 problem found.\n") && !ran.all.contains("c4n4ry"), "\(ran.all)")
  }

  @Test(
    "check fails for an untracked, staged or committed plaintext secret",
    arguments: ["secrets/k3s-token", ".helix-infra/fingerprint-key"])
  func findsPlaintextSecret(path: String) throws {
    try fixture.write("c4n4ry\n", to: path)
    try expectFound(path)
    try fixture.git("add", path)
    try fixture.write("home\ntmp\n\(path)\n", to: ".gitignore")
    try expectFound(path)
    try fixture.git("-c", "user.name=a", "-c", "user.email=a@example.org", "commit", "-qm", "a")
    try expectFound(path)
    try FileManager.default.removeItem(at: fixture.folder.appending(path: path))
    try expectFound(path)
    try fixture.git("rm", "-q", "--cached", path)
    try fixture.write("c4n4ry\n", to: path)
    #expect(try fixture.secrets("check").status == 0)
  }

  @Test("check uses --secrets and HELIX_FINGERPRINT_KEY_FILE")
  func otherPaths() throws {
    try fixture.write("c4n4ry\n", to: "private/token")
    try expectFound("private/token", ["--secrets", "./private/"])
    let ran = try fixture.secrets("check", with: ["HELIX_FINGERPRINT_KEY_FILE": "private/token"])
    #expect(ran.status == 1 && ran.errors.contains("fingerprint key"), "\(ran.all)")
  }

  @Test("check accepts non-secret files in the secrets directory")
  func acceptsNonSecretFiles() throws {
    try fixture.write("One line.\n", to: "secrets/README.md")
    let recipient = "age1nm9a72e9w5nmpwcj2cd244jt8v8kdd2h6h62kph5qnfzzsd7sezsa7q2sv"
    try fixture.write("\(recipient)\r\n", to: "secrets/recipients.txt")
    try fixture.write("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5 ops@home\n", to: "secrets/authorized_keys")
    try fixture.write("", to: "secrets/.gitkeep")
    try fixture.write("resources:\n  - a.yaml\n", to: "secrets/kustomization.yaml")
    try fixture.write("ssh-ed25519 AAAA\n", to: "secrets/deploy.pub")
    try fixture.write("one line\n", to: "apps/secrets/note")
    let ran = try fixture.secrets("check")
    #expect(ran.status == 0, "\(ran.all)")
  }

  @Test(
    "git ignores the state directory, even if an earlier version created it",
    arguments: [false, true])
  func stateDirectory(exists: Bool) throws {
    if exists {
      try fixture.write(String(repeating: "a", count: 64), to: ".helix-infra/fingerprint-key")
      chmod(fixture.folder.appending(path: ".helix-infra/fingerprint-key").path, 0o600)
    }
    try fixture.write("localhost ansible_connection=local\n", to: "inventory/hosts.ini")
    try fixture.write("- { hosts: all, tasks: [] }\n", to: "playbooks/site.yaml")
    let planned = try fixture.helix(["plan"])
    #expect(planned.status == 0, "\(planned.all)")
    #expect(try fixture.text(".helix-infra/fingerprint-key").count >= 64)
    let listed = try run("/usr/bin/git", ["status", "--short"], in: fixture.folder)
    #expect(!listed.output.contains(".helix-infra"))
  }
}

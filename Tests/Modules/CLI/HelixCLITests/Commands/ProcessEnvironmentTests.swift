import Foundation
import TestSupport
import Testing

@Suite("the inherited process environment")
struct ProcessEnvironmentTests {
  @Test("helix-infra does not hang on a child process when SIGCHLD is ignored")
  func ignoredSignal() throws {
    let fixture = try SecretsFixture()
    // Use `secrets check` because it starts git as a child process.
    let ran = try run(
      "/usr/bin/timeout",
      ["-s", "KILL", "120", "env", "--ignore-signal=CHLD", helixInfra, "secrets", "check"],
      in: fixture.folder)
    #expect(ran.status == 0, "\(ran.all)")
  }

  @Test("age identities are found in $HOME", arguments: [".config/sops/age/keys.txt", "my.key"])
  func identity(name: String) throws {
    let fixture = try SecretsFixture()
    try fixture.prepare()
    try fixture.writeEncrypted("a: value\n", at: "secrets/a.yaml")
    try fixture.write(try fixture.text("age.key"), to: "home/\(name)")
    chmod(fixture.folder.appending(path: "home/\(name)").path, 0o600)
    if name == "my.key" {
      try fixture.write("secrets: { identity: ~/my.key }\n", to: "inventory/cluster.yaml")
    }
    let ran = try fixture.secrets("decrypt", "secrets/a.yaml", with: ["SOPS_AGE_KEY_FILE": ""])
    #expect(ran.output == "a: value\n", "\(ran.all)")
  }
}

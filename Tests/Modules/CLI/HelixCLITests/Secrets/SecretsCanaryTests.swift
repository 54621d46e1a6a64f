import Foundation
import TestSupport
import Testing

@Suite("secret leak detection")
struct SecretsCanaryTests {
  private static let canary = "canary-5ecre7-of-the-commands"

  @Test("never leaks plaintext or keys to arguments, the environment, output, files or core dumps")
  func everyCommand() throws {
    let fixture = try SecretsFixture()
    let first = try fixture.prepare()
    try fixture.git("init", "-q")
    try fixture.write("home\ntmp\nage.key\nother.key\n", to: ".gitignore")
    let key = try #require(try fixture.text("age.key").split(separator: "\n").last)
    let watch = ProcessWatch(for: [Self.canary, String(key)])
    let results = try runAll(fixture, first)
    watch.end()
    #expect(watch.scanCount > 3 && watch.matches.isEmpty)
    for secret in [Self.canary, String(key)] {
      #expect(results.allSatisfy { !$0.all.contains(secret) })
      let found = try files(
        containing: secret, in: fixture.folder, excluding: ["age.key"])
      #expect(found.isEmpty, "\(found)")
      #expect(
        try files(containing: secret, in: URL(fileURLWithPath: "/dev/shm"), excluding: []).isEmpty)
    }
    #expect(try fixture.text("home/cores") == "0\n")
  }

  @Test(
    "plan redacts a secret in the old content of a file that helix-infra did not write",
    arguments: [
      ("id=canary-value", "plain", "sha256: ‹redacted›"), ("id=other", "plain", "-id=other"),
      ("id=canary-value", "id=canary-value", "No changes"),
    ])
  func unrecordedFile(old: String, new: String, expected: String) throws {
    let fixture = try SecretsFixture()
    let recipient = try fixture.prepare()
    try fixture.write("creation_rules: [age: \(recipient)]\n", to: ".sops.yaml")
    try fixture.writeEncrypted("id: canary-value\n", at: "inventory/group_vars/all.sops.yaml")
    try fixture.write(
      "all: { hosts: { localhost: { ansible_connection: local } } }", to: "inventory/hosts.yaml")
    try fixture.write(old, to: "app.conf")
    let task = "copy: { dest: \(fixture.folder.path)/app.conf, content: \(new) }"
    try fixture.write(
      "- { hosts: all, gather_facts: false, tasks: [\(task)] }", to: "playbooks/site.yaml")
    let plan = try fixture.helix(["plan"])
    #expect(plan.all.contains(expected) && !plan.all.contains("canary-value"), "\(plan.all)")
  }

  @Test("plan hides old content that is private or looks like a credential")
  func undeclaredSecrets() throws {
    let fixture = try SecretsFixture()
    let hidden = [
      "canary", "password: canary", "PrivateKey = canary", "requirepass canary", "ann:$6$canary",
      "machine a login b password canary", "url=db://a:canary@b",
      "canary01234567890123456789012345",
    ]
    let shown = [
      "PasswordAuthentication yes", "passwd: files systemd", "proxy_pass http://a;",
      "# Change the password every year.",
    ]
    var playbook = "- hosts: all\n  gather_facts: false\n  tasks:\n"
    for (number, old) in (hidden + shown).enumerated() {
      let path = "\(fixture.folder.path)/\(number).conf"
      try fixture.write(old, to: "\(number).conf")
      try #require(chmod(path, number == 0 ? 0o640 : 0o644) == 0)
      playbook += "    - copy: { dest: \(path), content: new }\n"
    }
    try fixture.write(playbook, to: "playbooks/site.yaml")
    try fixture.write(
      "all: { hosts: { localhost: { ansible_connection: local } } }", to: "inventory/hosts.yaml")
    let plan = try fixture.helix(["plan"]).all
    #expect(!plan.contains("canary") && shown.allSatisfy { plan.contains("-\($0)") }, "\(plan)")
  }

  @Test(
    "a YAML error does not quote the data of a Secret",
    arguments: ["canary: x", "*canary", "*.canary", "!canary", #""\canary""#, "a\n  DB: canary"])
  func invalidSecret(value: String) throws {
    let fixture = try SecretsFixture()
    try fixture.write("all: { hosts: { a: } }", to: "inventory/hosts.yaml")
    try fixture.write(
      "object:\n stringData:\n  DB: \(value)\n kind: Secret\n", to: "inventory/group_vars/all.yaml")
    let output = try fixture.helix(["validate"]).all
    #expect(output.contains("all.yaml:") && !output.contains("anary"), "\(output)")
  }

  /// Runs the secrets commands on the canary (a recognizable secret value) and returns their results.
  ///
  /// The result of the successful `decrypt` is omitted, because it contains the canary.
  private func runAll(_ fixture: SecretsFixture, _ first: String) throws -> [ProcessResult] {
    let file = "secrets/a.yaml"
    try fixture.write("db: { password: \(Self.canary) }\n# \(Self.canary)\n", to: file)
    var results = [try fixture.secrets("check"), try fixture.secrets("encrypt", "-i", file)]
    results.append(try fixture.secrets("set", file, #"["db"]["user"]"#, input: Self.canary))
    let editor = try fixture.editor(
      #"ulimit -c >"$HOME/cores"; sed -i "s/db:/data:/" "$1""#)
    results.append(try fixture.secrets("edit", file, with: editor))
    results.append(try fixture.secrets("generate", "token", "--file", "secrets/b.sops.yaml"))
    let other = try fixture.secrets("keygen", "-o", "other.key")
    results.append(other)
    let added = other.output.trimmingCharacters(in: .newlines)
    results.append(try fixture.secrets("rotate", "--add-age", added, file))
    results.append(try fixture.secrets("updatekeys", "-y", file))
    results.append(try fixture.secrets("doctor", "--offline", file))
    results.append(try fixture.secrets("check"))
    let wrong = ["decrypt", "--extract", #"["no"]"#, file]
    results.append(try fixture.helix(["secrets"] + wrong))
    try fixture.write(try fixture.text(file) + "broken: [\n", to: "secrets/broken.yaml")
    results.append(try fixture.secrets("decrypt", "secrets/broken.yaml"))
    let plain = try fixture.secrets("decrypt", file)
    #expect(plain.output.contains(Self.canary), "the canary must be there, or this proves nothing")
    #expect(
      results.map(\.status) == [1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 91, 1], "\(results.map(\.all))")
    return results
  }

  private func files(
    containing text: String, in folder: URL, excluding excluded: [String]
  ) throws -> [String] {
    let exclusions = excluded.flatMap { ["--exclude-dir=\($0)", "--exclude=\($0)"] }
    return try run("/bin/grep", ["-rlF", text] + exclusions + [folder.path]).output
      .split(separator: "\n").map(String.init)
  }
}

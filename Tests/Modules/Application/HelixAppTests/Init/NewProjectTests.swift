import Foundation
import HelixModel
import TestSupport
import Testing

/// Runs `init` with `--server`, which contacts no host.
@Suite("init for a new cluster")
struct NewProjectTests {
  private static let keyFile = "home/.config/sops/age/keys.txt"
  private static let secretsFile = "secrets/cluster.sops.yaml"
  private static let hosts = ["--server", "192.0.2.11", "--agent", "192.0.2.21"]
  private let scratch: ScratchFolder

  init() throws {
    scratch = try ScratchFolder()
    try scratch.folder("project")
    try scratch.folder("home")
  }

  private var helix: HelixCommand { tool(helixInfra) }

  /// Returns a program that runs in the project, with a home directory of its own.
  private func tool(_ program: String) -> HelixCommand {
    let path = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin"
    return HelixCommand(
      [program], in: URL(filePath: scratch.file("project")),
      environment: ["PATH": path, "HOME": scratch.file("home")])
  }

  @discardableResult
  private func runInit(_ variables: [String: String] = [:]) throws -> ProcessResult {
    try helix.with(variables).require(["init", "home"] + Self.hosts)
  }

  private func decryptedToken(_ variables: [String: String] = [:]) throws -> String {
    let arguments = ["decrypt", "--extract", #"["k3s-token"]"#, Self.secretsFile]
    let token = try tool("sops").with(variables).require(arguments).output
    try #require(token.count == 52)
    return token
  }

  /// Stages every file, and returns the staged content.
  private func stageAllFiles(_ variables: [String: String] = [:]) throws -> String {
    try tool("git").with(variables).require("init", "-q")
    try tool("git").with(variables).require("add", "-A")
    return try tool("git").with(variables).require("diff", "--cached").output
  }

  private func generateKey(_ path: String) throws -> String {
    try scratch.folder((path as NSString).deletingLastPathComponent)
    return try helix.require("secrets", "keygen", "-o", scratch.file(path))
      .output
      .trimmingCharacters(in: .newlines)
  }

  @Test("writes a valid project and prints the next command", .needsProgram("task"))
  func writesValidProject() throws {
    let result = try runInit()
    #expect(result.errors == "")
    #expect(result.output.contains("Next: helix-infra apply\n"))
    #expect(
      scratch.files(below: "project") == [
        ".gitignore", ".schemas/cluster.json", ".sops.yaml", "Taskfile.yml",
        "inventory/cluster.yaml", "inventory/hosts.yaml", "playbooks/site.yaml",
        Self.secretsFile,
      ])
    #expect(try !helix.require("validate").errors.contains("warning"))
    #expect(scratch.text(of: "project/inventory/cluster.yaml").contains("secrets-encryption: true"))
    let tasks = try tool("task").require().output
    for name in ["plan", "apply", "status", "upgrade"] {
      #expect(tasks.contains("* \(name): "), "\(tasks)")
    }
  }

  @Test("prints a command that creates a second cluster with its own files and token")
  func secondCluster() throws {
    try runInit()
    let paths = scratch.files(below: "project")
    let texts = paths.map { scratch.text(of: "project/\($0)") }
    let refused = try helix("init", "staging", "--server", "192.0.2.51", "--user", "ops")
    let command = "init staging -i clusters/staging --server 192.0.2.51 --user ops"
    #expect(
      refused.status == 1 && refused.errors.hasSuffix(": helix-infra \(command)\n"),
      "\(refused.all)")
    #expect(scratch.files(below: "project") == paths)

    let result = try helix.require(command.components(separatedBy: " "))
    #expect(result.output.contains("Next: helix-infra apply --inventory clusters/staging\n"))
    #expect(paths.map { scratch.text(of: "project/\($0)") } == texts)
    #expect(
      scratch.text(of: "project/secrets/cluster-staging.sops.yaml").contains("staging-k3s-token:"))
    let valid = try helix.require("validate", "-i", "clusters/staging")
    #expect(!valid.errors.contains("warning"), "\(valid.all)")
    let merged = try helix("validate", "-i", "inventory,clusters/staging")
    #expect(merged.status == 64 && merged.errors.contains("combines the clusters"), "\(merged.all)")
  }

  @Test("requires a selection, a new name and new hosts next to a cluster in its own directory")
  func besideAnotherCluster() throws {
    try helix.require(["init", "a", "-i", "./inventory/a/"] + Self.hosts)
    try scratch.write("web\n", to: "project/other/hosts.ini")
    let paths = scratch.files(below: "project")
    for (command, message) in [
      ("validate", "select a cluster with --inventory inventory/a"),
      ("validate -i a", "select a cluster with --inventory inventory/a"),
      ("validate -i other/hosts.ini", "--inventory inventory/a, or specify a playbook"),
      ("init a -i inventory/b --server 192.0.2.51", "already defines the cluster"),
      ("init b -i inventory/b --server 192.0.2.21", "is a node of cluster a"),
    ] {
      let result = try helix(command.components(separatedBy: " "))
      #expect(result.status != 0 && result.errors.contains(message), "\(result.all)")
    }
    #expect(scratch.files(below: "project") == paths)
  }

  @Test("sets the version and the virtual IP")
  func versionAndVirtualIPOptions() throws {
    try helix.require(
      ["init", "home", "--k3s-version", "v1.33.1+k3s1", "--vip", "192.0.2.10"] + Self.hosts)
    let text = scratch.text(of: "project/inventory/cluster.yaml")
    #expect(
      text.contains("version: v1.33.1+k3s1\n") && text.contains(/endpoint: . address: '?192.0.2.10/)
    )
    try helix.require("validate")
  }

  @Test("validate warns about a misspelled secret name without needing an age key")
  func misspelledSecret() throws {
    try runInit()
    try tool("sed").require("-i", "s/k3s-token/k3s-tokn/", "inventory/cluster.yaml")
    let errors = try helix.with(["HOME": scratch.path]).require("validate").errors
    #expect(
      errors.contains(#"cluster.yaml:8:20: warning: no secret named "k3s-tokn""#), "\(errors)")
    #expect(errors.contains(#"did you mean "k3s-token"?"#), "\(errors)")
  }

  @Test("validate warns if the secrets file does not exist")
  func missingSecretsFile() throws {
    try runInit()
    try tool("rm").require("secrets/cluster.sops.yaml")
    let errors = try helix.require("validate").errors
    #expect(errors.contains(#"the secrets file "secrets/cluster.sops.yaml" does not"#), "\(errors)")
  }

  @Test("error suggestions and shell completion offer the generated host and group names")
  func suggestsAndCompletesNames() throws {
    try runInit()
    for (given, meant) in [("worker", "agent"), ("worker-1", "agent-1"), ("master", "server")] {
      let errors = try helix("validate", "--limit", given).errors
      #expect(errors.contains("did you mean \"\(meant)\"?"), "\(errors)")
    }
    let request = [
      "---completion", "logs", "--", "positional@0", "2", "2", "helix-infra", "logs", "ag",
    ]
    let words = try helix.with(["SAP_SHELL": "bash"]).require(request).output
    #expect(words == "agent\nagent-1\n")
  }

  @Test("the $schema comment in cluster.yaml points to the correct schema")
  func schema() throws {
    try runInit()
    let line = scratch.text(of: "project/inventory/cluster.yaml").prefix { $0 != "\n" }
    let path = line.trimmingPrefix("# yaml-language-server: $schema=")
    let schema = try helix.require("schema", "cluster").output
    #expect(scratch.text(of: "project/inventory/\(path)") == schema)
  }

  @Test("keeps the generated age key and plaintext secrets out of git", .needsProgram("sops"))
  func keepsSecretsOutOfGit() throws {
    let result = try runInit()
    #expect(result.output.contains(scratch.file(Self.keyFile)))
    #expect(result.output.contains("Back it up"))
    #expect(try scratch.mode(of: Self.keyFile) == 0o600)
    try scratch.write("a-later-secret\n", to: "project/secrets/password")
    let (token, staged) = (try decryptedToken(), try stageAllFiles())
    #expect(staged.contains(Self.secretsFile))
    for secret in [token, "AGE-SECRET-KEY-", "a-later-secret"] {
      #expect(!staged.contains(secret) && !result.all.contains(secret))
    }
    try helix.require("secrets", "check")
  }

  @Test("warns if git ignores the encrypted token", arguments: ["secrets/\n", "build/\n"])
  func ignoredToken(patterns: String) throws {
    try tool("git").require("init", "-q")
    try scratch.write(patterns, to: "project/.gitignore")
    let warns = try runInit().errors.contains("warning: git ignores \(Self.secretsFile)")
    #expect(warns == (patterns == "secrets/\n"))
  }

  @Test("git stages neither the key nor the kubeconfig if the project is the home directory")
  func projectIsHome() throws {
    let variables = ["HOME": scratch.file("project")]
    _ = try generateKey("project/.config/sops/age/keys.txt")
    try runInit(variables)
    try scratch.write("client-key-data: a2V5\n", to: "project/.kube/config")
    let staged = try stageAllFiles(variables)
    #expect(!staged.contains("AGE-SECRET-KEY-") && !staged.contains("client-key-data"))
  }

  @Test(
    "reuses the user's age key", .needsProgram("sops"),
    arguments: [keyFile, "project/keys/age.txt"])
  func existingKey(path: String) throws {
    let recipient = try generateKey(path)
    let key = scratch.text(of: path)
    let variables = path == Self.keyFile ? [:] : ["SOPS_AGE_KEY_FILE": scratch.file(path)]
    #expect(try !runInit(variables).output.contains("Back it up"))
    #expect(scratch.text(of: path) == key)
    #expect(scratch.text(of: "project/.sops.yaml").contains(recipient))
    _ = try decryptedToken(variables)
    #expect(try !stageAllFiles().contains("AGE-SECRET-KEY-"))
  }

  @Test("rejects an invalid key file without overwriting it")
  func unusableKey() throws {
    try scratch.write("not a key\n", to: Self.keyFile)
    let result = try helix(["init", "home"] + Self.hosts)
    #expect(result.status == 1 && result.errors.contains("provides no age key"), "\(result.all)")
    #expect(scratch.text(of: Self.keyFile) == "not a key\n")
    #expect(scratch.files(below: "project") == [])
  }

  @Test(
    "encrypts the token for the recipients in an existing .sops.yaml", .needsProgram("sops"),
    arguments: ["path_regex: ^secrets/", "path_regex: ^apps/\n    encrypted_regex: ^data$"])
  func existingRules(rule: String) throws {
    let rules = "creation_rules:\n  - age: \(try generateKey(Self.keyFile))\n    \(rule)\n"
    try scratch.write(rules, to: "project/.sops.yaml")
    try runInit()
    #expect(scratch.text(of: "project/.sops.yaml") == rules)
    let token = try decryptedToken()
    #expect(try !stageAllFiles().contains(token))
  }

  @Test("stores the token in a git-ignored file if the existing SOPS rule would not encrypt it")
  func unsuitableRules() throws {
    try scratch.write(
      "creation_rules:\n  - age: \(try generateKey(Self.keyFile))\n    encrypted_regex: ^data$\n",
      to: "project/.sops.yaml")
    #expect(try runInit().errors.contains("stored in plaintext"))
    #expect(try scratch.mode(of: "project/secrets/k3s-token") == 0o600)
    #expect(try !stageAllFiles().contains(scratch.text(of: "project/secrets/k3s-token")))
    try helix.require("validate")
  }

  @Test("keeps the lines of an existing .gitignore")
  func gitignore() throws {
    try scratch.write("*.kubeconfig\nbuild", to: "project/.gitignore")
    try runInit()
    #expect(
      scratch.text(of: "project/.gitignore")
        == "*.kubeconfig\nbuild\n/.helix-infra/\n/secrets/**\n!/secrets/**/\n!/secrets/**/*.sops.yaml\n"
    )
  }

  @Test(
    "writes nothing if a project file or the token already exists",
    arguments: [
      "inventory/cluster.yaml", "inventory/hosts.ini", "playbooks/site.yaml", "Taskfile.yml",
      "Taskfile.yaml", "secrets/k3s-token",
    ])
  func neverOverwrites(path: String) throws {
    try scratch.write("mine\n", to: "project/\(path)")
    let result = try helix(["init", "home"] + Self.hosts)
    #expect(result.status == 1 && result.errors.contains("\(path) already"), "\(result.all)")
    #expect(scratch.files(below: "project") == [path])
    #expect(scratch.text(of: "project/\(path)") == "mine\n")
  }

  @Test("does not replace the encrypted token when init runs again", .needsProgram("sops"))
  func keepsToken() throws {
    try runInit()
    let before = try decryptedToken()
    try tool("rm").require("-r", "inventory", "playbooks", "Taskfile.yml", ".schemas")
    let result = try helix(["init", "home"] + Self.hosts)
    #expect(result.status == 1 && result.errors.contains("with another value"), "\(result.all)")
    #expect(try decryptedToken() == before)
  }

  @Test(
    "writes addresses and the user name so that Ansible parses them as strings",
    .needsProgram("ansible-inventory"))
  func addresses() throws {
    let servers = ["192.0.2.11", "2001:db8::12", "Node3.example.org"]
    try helix.require(
      ["init", "123", "--server"] + servers + ["--agent", "no", "--agent", "1:2:3:4:5:6:7:8"]
        + ["--user", "0750"])
    try helix.require("validate")
    let listed = try tool("ansible-inventory").with(["LC_ALL": "C.UTF-8"]).require(
      "-i", "inventory/hosts.yaml", "--list"
    ).output
    for address in servers + ["no", "1:2:3:4:5:6:7:8"] {
      #expect(listed.contains(#""ansible_host": "\#(address)""#), "\(listed)")
    }
    #expect(listed.contains(#""ansible_user": "0750""#), "\(listed)")
  }

  @Test("prints what the manual shows")
  func documentedOutput() throws { try expectInManual(runInit().all, as: "init") }

  @Test("warns about an even number of servers")
  func evenServers() throws {
    let result = try helix.require("init", "home", "--server", "192.0.2.11", "192.0.2.12")
    #expect(result.errors.contains("use an odd number of servers: 1 or 3"), "\(result.all)")
    try helix.require("validate")
  }

  @Test(
    "rejects invalid arguments before it writes anything",
    arguments: [
      ("home --server 192.0.2.300", #"invalid address "192.0.2.300""#),
      ("home --server root@192.0.2.11:22", "use 192.0.2.11;"),
      ("home --server [2001:db8::11]", "use 2001:db8::11;"),
      ("home --server 192.0.2.11,192.0.2.12", "separate addresses with spaces"),
      ("home --server {{x}}", #"invalid address "{{x}}""#),
      ("home --server a.example --agent A.example", "specified more than once"),
      ("home --server 2001:db8::1 2001:db8:0::1", "specified more than once"),
      ("My.Home --server 192.0.2.11", "use a name such as my-home"),
      ("--server 192.0.2.11 home", "not as the cluster name"),
      ("--server 192.0.2.11 --agent a.example home --user ops", "not as the cluster name"),
      ("home --server 192.0.2.11 --version v1.33.1+k3s1", "Did you mean '--k3s-version'?"),
      ("home --server 192.0.2.11 --k3s-version 1.33", "is not a k3s version"),
      ("home --server 192.0.2.11 --vip 192.0.2.300", "192.0.2.300"),
      ("home --server 192.0.2.11 --vip 192.0.2.11", "is the address of a host"),
      ("home --server 192.0.2.11 --vip 192.0.2.10/24", "without a prefix length"),
      ("home --vip 192.0.2.10", "require --server"),
      ("home --agent 192.0.2.21", "require --server"),
      ("home --server 192.0.2.11 --user {{x}}", "invalid user name"),
      ("home --server 192.0.2.11 -e a=b", "cannot use --extra-vars"),
      ("home --server 192.0.2.11 -i staging/hosts.yaml", "cannot write a new inventory"),
      ("home --server 192.0.2.11 -i ../staging", "cannot write a new inventory"),
      ("home --server 192.0.2.11 --limit a", "cannot be used with --server"),
    ])
  func rejectsInvalidArguments(arguments: String, message: String) throws {
    let result = try helix(["init"] + arguments.components(separatedBy: " "))
    #expect(result.status == 64 && result.errors.contains(message), "\(result.all)")
    #expect(scratch.files(below: "") == [])
  }

  @Test(
    "warns if the last value of --server looks like a misplaced cluster name",
    arguments: [
      ("--server a b c", true), ("k3s --server 192.0.2.11 nas", false),
      ("--server 192.0.2.11 --agent nas", false),
    ])
  func shortNames(arguments: String, warns: Bool) throws {
    let result = try helix.require(["init"] + arguments.components(separatedBy: " "))
    #expect(result.errors.contains("not as the cluster name") == warns, "\(result.all)")
  }

  @Test("selects different pod and service CIDRs if a default CIDR contains a host's address")
  func hostInPodNetwork() throws {
    let result = try helix.require("init", "home", "--server", "10.42.0.11")
    #expect(result.errors.contains("uses 10.52.0.0/16 for pods"), "\(result.all)")
    try helix.require("validate")
  }

  @Test("writes neither files nor a key if the project would be invalid")
  func invalidProject() throws {
    try scratch.write("ansible_port: none\n", to: "project/group_vars/all.yaml")
    #expect(try helix(["init", "home"] + Self.hosts).status == 64)
    #expect(scratch.files(below: "") == ["project/group_vars/all.yaml"])
  }
}

import Foundation
import TestSupport
import Testing

/// Runs the commands that helix-infra suggests in a project created by `init`.
///
/// Each operator has a separate home directory and clone.
@Suite("secrets for applications and teams")
struct TeamTests {
  private static let secret: String =
    "apiVersion: v1\nkind: Secret\nmetadata: { name: db }\nstringData: { password: canary }\n"
  private let scratch: ScratchFolder

  init() throws {
    scratch = try ScratchFolder()
    try scratch.folder("alice/project")
    try scratch.folder("bob/project")
    try shell("git init -q && helix-infra init home --server 192.0.2.11")
  }

  @discardableResult
  private func shell(_ command: String, as user: String = "alice", succeeds: Bool = true) throws
    -> String
  {
    let programs = URL(filePath: helixInfra).deletingLastPathComponent().path
    let result = try run(
      "/bin/sh", ["-ec", command], in: URL(filePath: scratch.file("\(user)/project")),
      environment: ["PATH": "\(programs):/usr/bin:/bin", "HOME": scratch.file(user)])
    try #require((result.status == 0) == succeeds, "\(command)\n\(result.all)")
    return result.all
  }

  /// Returns the command in `output` that begins with `start`.
  private func suggestedCommand(_ start: String, in output: String) throws -> String {
    let range = try #require(output.range(of: start), "\(output)")
    return String(output[range.lowerBound...]).components(separatedBy: "\n")[0]
  }

  private func commit() throws {
    try shell("git add -A && git -c user.name=a -c user.email=a@example.org commit -qm change")
  }

  private func addApplication() throws {
    try scratch.write(Self.secret, to: "alice/project/manifests/s.yaml")
    try shell(
      """
      sed -i 's/^# manifests:/manifests:/' inventory/cluster.yaml
      echo '    - helix.infra.manifests' >>playbooks/site.yaml
      """)
  }

  @Test("the suggested commands grant a second operator access", arguments: [false, true])
  func secondOperator(hasProjectKey: Bool) throws {
    if hasProjectKey {
      try shell(
        """
        mv ~/.config/sops/age/keys.txt .age.key && echo /.age.key >>.gitignore
        echo '  identity: .age.key' >>inventory/cluster.yaml
        """)
    }
    try addApplication()
    try shell("helix-infra secrets encrypt -i manifests/s.yaml")
    try commit()
    try shell("git clone -q ../../alice/project .", as: "bob")
    let decrypt = "helix-infra secrets decrypt manifests/s.yaml"
    let refusal = try shell(decrypt, as: "bob", succeeds: false)
    // The message text must name the file, because plans show errors without their source location.
    #expect(refusal.contains("cannot decrypt manifests/s.yaml"), "\(refusal)")
    let keygen = try suggestedCommand("helix-infra secrets keygen", in: refusal)
    #expect(try shell("helix-infra secrets doctor", as: "bob", succeeds: false).contains(keygen))
    let grant = try suggestedCommand("helix-infra secrets updatekeys", in: shell(keygen, as: "bob"))
    #expect(try shell(decrypt, as: "bob", succeeds: false).contains(grant))
    try shell("\(grant) --yes", as: "bob", succeeds: false)
    try shell("\(grant) --dry-run && git diff --quiet && \(grant) --yes")
    try commit()
    #expect(try shell("git pull -q && \(decrypt)", as: "bob").contains("canary"))
    let doctor = try shell("helix-infra secrets doctor", as: "bob")
    #expect(doctor.contains("2 encrypted, 2 of them") && !doctor.contains("warning"), "\(doctor)")
  }

  @Test(
    "check rejects a plaintext Secret and suggests commands that encrypt it",
    arguments: ["", "sed -i '4,$d' .sops.yaml", "rm .sops.yaml"])
  func encryptsApplicationSecret(removingRule: String) throws {
    try addApplication()
    let check = try shell("\(removingRule)\nhelix-infra secrets check", succeeds: false)
    #expect(!check.contains("canary"))
    let encrypt = try suggestedCommand("helix-infra secrets encrypt", in: check)
    if !removingRule.isEmpty {
      try shell(suggestedCommand("printf ", in: shell(encrypt, succeeds: false)))
    }
    let staged = try shell("git add -A && \(encrypt) && helix-infra secrets check", succeeds: false)
    try shell(suggestedCommand("git add", in: staged))
    #expect(try !shell("helix-infra secrets check && helix-infra validate").contains("warning"))
    let text = scratch.text(of: "alice/project/manifests/s.yaml")
    #expect(text.contains("kind: Secret") && !text.contains("canary"))
  }

  @Test("check accepts data fields in non-Secret objects but rejects a nested Secret")
  func ordinaryManifests() throws {
    let objects = [
      "kind: ExternalSecret\nspec: { data: [{ secretKey: a }] }\n",
      "kind: PrometheusRule\nsummary: |\n  {{ $labels.job }} is\n  down\n",
      "kind: List\nitems: [{ kind: ConfigMap, data: { a: b } }]\n",
      "kind: CustomResourceDefinition\nproperties: { stringData: { type: object } }\n",
    ]
    try scratch.write(objects.joined(separator: "---\n"), to: "alice/project/manifests/a.yaml")
    try shell("helix-infra secrets check && helix-infra secrets doctor")
    try shell(
      "sed -i s/ConfigMap/Secret/ manifests/a.yaml; helix-infra secrets check", succeeds: false)
  }

  @Test("check accepts a ClusterPolicy that generates an empty Secret when no SOPS rule applies")
  func secretTemplate() throws {
    try addApplication()
    try scratch.write(
      "kind: ClusterPolicy\ngenerate: { kind: Secret, data: { type: Opaque } }\n",
      to: "alice/project/manifests/s.yaml")
    try shell("sed -i '4,$d' .sops.yaml && helix-infra secrets check")
  }

  @Test(
    "check rejects a policy-generated Secret only if it contains literal values",
    arguments: [
      ("data: { a: '{{ request.object.data.a }}' }", true), ("stringData: { a: '{{ b }}' }", true),
      ("data: { a: aHVudGVyMg== }", false), ("password: aHVudGVyMg==", false),
      ("stringData: { a: '{{ b }}:hunter2@{{ c }}' }", false),
    ])
  func generatedSecret(values: String, isAccepted: Bool) throws {
    try scratch.write(
      """
      kind: ClusterPolicy
      spec: { rules: [{ generate: { kind: Secret, data: { type: Opaque, \(values) } } }] }
      """, to: "alice/project/manifests/a.yaml")
    try shell("helix-infra secrets check", succeeds: isAccepted)
  }

  @Test(
    "keygen suggests keys.txt, not the project's key file, as the place for a personal key",
    arguments: ["  identity: .age.key", ""])
  func keyAtProjectPath(setting: String) throws {
    try shell("echo '\(setting)' >>inventory/cluster.yaml")
    let output = try shell("helix-infra secrets keygen -o ./.age.key")
    #expect(!output.contains("--add-age") && output.contains("keys.txt"), "\(output)")
  }

  @Test("doctor fails if the user has neither the project's age key nor a key listed in .sops.yaml")
  func unrelatedKey() throws {
    try shell("echo '  identity: .age.key' >>inventory/cluster.yaml")
    try shell(
      "rm ~/.config/sops/age/keys.txt && helix-infra secrets keygen -o ~/.config/sops/age/keys.txt")
    #expect(try shell("helix-infra secrets doctor", succeeds: false).contains("--add-age"))
  }

  @Test("git ignores a new personal key if the home directory is a repository")
  func keyInHomeRepository() throws {
    try shell(
      "git init -q ~ && helix-infra secrets keygen -o ~/.config/sops/age/keys.txt", as: "bob")
    try shell("git -C ~ check-ignore .config/sops/age/keys.txt", as: "bob")
  }

  @Test("git ignores plaintext files but not encrypted files in subdirectories of secrets/")
  func nestedFiles() throws {
    for name in ["a.sops.yaml", "b.sops.yaml", "plain.yaml"] {
      try scratch.write("kind: b\n", to: "alice/project/secrets/apps/\(name)")
    }
    #expect(
      try !shell("helix-infra secrets encrypt -i secrets/apps/a.sops.yaml").contains("warning"))
    let added = try shell("git ls-files --others --exclude-standard secrets/apps")
    #expect(added.contains("a.sops.yaml") && !added.contains("plain.yaml"))
    let older = try shell(
      "echo '/secrets/*' >.gitignore; helix-infra secrets encrypt -i secrets/apps/b.sops.yaml")
    try shell(suggestedCommand("git add --force", in: older))
  }
}

import Foundation
import TestSupport
import Testing

extension EndToEndTests {
  @Suite("secrets bootstrap", .long)
  struct BootstrapTests {
    private static let manifest = """
      apiVersion: v1
      kind: Secret
      metadata:
        name: github
        namespace: flux-system
        labels: { app: flux }
      stringData:
        token: canary-c0ffee-of-github
      """
    private let lab: Lab
    private let workingCopy: WorkingCopy

    init() throws {
      lab = try Lab.acquire()
      workingCopy = try WorkingCopy(lab, ExampleOptions(apps: false))
      try workingCopy.reuseOrCreateCluster()
    }

    @Test("installs only verified age identities, and keeps Secrets in sync with their manifests")
    func bootstrap() throws {
      _ = try lab.shell("master-1", "k3s kubectl delete namespace flux-system --ignore-not-found")
      let recipient = try prepareSecrets()
      let watch = ProcessWatch(for: ["canary-c0ffee-of-github"])
      let applied = try workingCopy.helix("secrets", "bootstrap", "--auto-approve")
      watch.end()
      try #require(applied.status == 0, "\(applied.all)")
      #expect(watch.scanCount > 0)
      #expect(watch.matches.isEmpty)
      // Join the plan's wrapped lines.
      let shown = applied.output.replacing(/\n */, with: " ")
      #expect(shown.contains("‹secret age identities›: \(recipient), opens 1 file"), "\(shown)")
      #expect(try readSecretField("github", "{.data.token}|base64 -d") == "canary-c0ffee-of-github")
      #expect(try readSecretField("github", "{.metadata.labels.app}") == "flux")
      #expect(
        try readSecretField("sops-age", "{.data.age\\.agekey}|base64 -d").contains(
          try readAgeIdentity()))
      #expect(!applied.all.contains("canary-c0ffee"))
      #expect(!applied.all.contains(try readAgeIdentity()))
      for name in ["github", "sops-age"] {
        #expect(try readSecretField(name, "{.metadata.annotations}").isEmpty)
      }
      let again = try workingCopy.helix("secrets", "bootstrap", "--auto-approve")
      #expect(again.status == 0, "\(again.all)")
      #expect(again.output.contains("No changes."), "\(again.all)")
      let doctor = try workingCopy.helix("secrets", "doctor")
      #expect(doctor.status == 0, "\(doctor.all)")
      #expect(doctor.output.contains("flux-system/sops-age age.agekey: \(recipient)\n"))
      try expectManualChangesReverted()
      try expectUnverifiedIdentityRefused()
    }

    /// Checks that manual changes to a Secret appear in the plan and are reverted.
    private func expectManualChangesReverted() throws {
      let changed = try lab.shell(
        "master-1",
        """
        k3s kubectl -n flux-system patch secret github --type merge \
          -p '{"stringData":{"token":"other"}}'
        k3s kubectl -n flux-system annotate secret github \
          kubectl.kubernetes.io/last-applied-configuration='{}'
        """)
      try #require(changed.status == 0, "\(changed.all)")
      let applied = try workingCopy.helix("secrets", "bootstrap", "--auto-approve")
      #expect(applied.status == 0, "\(applied.all)")
      #expect(applied.output.contains("‹different value›"), "\(applied.all)")
      #expect(try readSecretField("github", "{.data.token}|base64 -d") == "canary-c0ffee-of-github")
      #expect(try readSecretField("github", "{.metadata.annotations}").isEmpty)
    }

    /// Checks that bootstrap refuses an identity that cannot decrypt the repository's files.
    private func expectUnverifiedIdentityRefused() throws {
      try FileManager.default.removeItem(at: fileURL(".age.key"))
      let other = try workingCopy.helix("secrets", "keygen")
      try #require(other.status == 0, "\(other.all)")
      let refused = try workingCopy.helix("secrets", "bootstrap", "--auto-approve")
      #expect(refused.status == 4, "\(refused.all)")
      #expect(refused.errors.contains("no creation rule in"), "\(refused.all)")
      let doctor = try workingCopy.helix("secrets", "doctor")
      #expect(doctor.output.contains("1 not found on this machine"), "\(doctor.all)")
    }
  }
}

extension EndToEndTests.BootstrapTests {
  /// Adds a SOPS creation rule and an encrypted Secret, and returns the cluster's public key.
  private func prepareSecrets() throws -> String {
    let bootstrap =
      "bootstrap: { namespace: flux-system, name: sops-age, secrets: [bootstrap/github.sops.yaml] }"
    try workingCopy.editClusterFile {
      $0.replace("\nsecrets:", with: "\nsecrets:\n  \(bootstrap)\n  #")
    }
    _ = try run("/usr/bin/git", ["init", "-q"], in: workingCopy.folder)
    let key = try String(contentsOf: fileURL(".age.key"), encoding: .utf8)
    let recipient = String(try #require(key.firstMatch(of: /age1\w+/)).output)
    let rules = try String(contentsOf: fileURL(".sops.yaml"), encoding: .utf8)
    try workingCopy.write(rules.replacing("^manifests/", with: "^bootstrap/"), to: ".sops.yaml")
    try workingCopy.write(Self.manifest, to: "bootstrap/github.sops.yaml")
    let encrypted = try workingCopy.helix("secrets", "encrypt", "-i", "bootstrap/github.sops.yaml")
    try #require(encrypted.status == 0, "\(encrypted.all)")
    return recipient
  }

  private func fileURL(_ path: String) -> URL { workingCopy.folder.appendingPathComponent(path) }

  /// Returns the private key from `.age.key`.
  private func readAgeIdentity() throws -> String {
    let lines = try String(contentsOf: fileURL(".age.key"), encoding: .utf8).split(separator: "\n")
    return String(try #require(lines.last))
  }

  /// Reads a field of a Secret with kubectl; `query` is a JSONPath, optionally followed by `|` and a filter command.
  private func readSecretField(_ name: String, _ query: String) throws -> String {
    let parts = query.split(separator: "|").map(String.init)
    let pipe = parts.count > 1 ? "| \(parts[1])" : ""
    let result = try lab.shell(
      "master-1",
      "k3s kubectl -n flux-system get secret \(name) -o jsonpath='\(parts[0])' \(pipe)")
    try #require(result.status == 0, "\(result.all)")
    return result.output
  }
}

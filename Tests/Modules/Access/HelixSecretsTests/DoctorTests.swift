import HelixAge
import HelixModel
import HelixSOPS
import TestSupport
import Testing

@testable import HelixSecrets

@Suite("secrets doctor cluster checks")
struct DoctorTests {
  private let pair: AgeKeyPair
  private let finding: IdentityFinding
  private let scratch: ScratchFolder
  private let scan: RepositoryScan

  init() throws {
    var random = SystemRandomNumberGenerator()
    pair = try AgeKeyPair(.x25519, using: &random)
    let identity = try AgeKeys().identity(String(decoding: pair.identity.reveal(), as: UTF8.self))
    finding = IdentityFinding(
      source: "key.txt", identities: [identity], problem: nil, isFromEnvironment: false)
    scratch = try ScratchFolder()
    let paths = try [("a.sops.yaml", "kind: Secret\n"), ("tokens.sops.yaml", "a: b\n")].map {
      [pair, scratch] name, text in
      let sealed = try SOPSDocument.encrypt(
        Array(text.utf8), format: .yaml, file: name,
        options: EncryptionOptions(groups: [KeyGroup([.age(pair.recipient)])]),
        tools: EncryptionTools(now: Timestamp(secondsSince1970: 1_700_000_000)), random: &random)
      return try scratch.write(sealed, to: name)
    }
    scan = RepositoryScan(of: paths, config: nil, workingFolder: "/", isRepository: false)
  }

  private func problems(_ entries: [ClusterKeys.Entry], isUnused: Bool = false) -> [String] {
    var cluster = ClusterKeys(namespace: "flux-system", name: "sops-age", entries: entries)
    cluster.isUnused = isUnused
    let input = DoctorInput(
      findings: [finding], configuredIdentity: nil, config: nil, scan: scan, cluster: cluster)
    return input.problems().map { [$0.summary, $0.reason ?? ""].joined(separator: ": ") }
  }

  private func entry(
    _ namespace: String, _ key: String, _ recipients: [String], unknown: Int = 0
  ) -> ClusterKeys.Entry {
    .init(namespace: namespace, key: key, recipients: recipients, unknown: unknown)
  }

  @Test(
    "accepts a sops-age Secret whose key can decrypt the repository's files"
  )
  func noProblems() {
    #expect(problems([entry("flux-system", "age.agekey", [pair.recipient])]).isEmpty)
    #expect(problems([entry("flux-system", "age.agekey", [], unknown: 1)]).isEmpty)
  }

  @Test("warns if no Kustomization decrypts with the Secret")
  func unusedSecret() {
    let found = problems([entry("flux-system", "age.agekey", [pair.recipient])], isUnused: true)
    #expect(found.count == 1 && found[0].contains("without spec.decryption"))
  }

  @Test("reports a sops-age Secret that is missing or in the wrong namespace")
  func reportsMissingSecret() {
    #expect(problems([])[0].hasPrefix("Secret flux-system/sops-age does not exist in the cluster"))
    let elsewhere = problems([entry("default", "age.agekey", [pair.recipient])])
    #expect(elsewhere[0].hasSuffix("a Secret with this name exists in default"))
  }

  @Test("reports a sops-age Secret without a *.agekey entry")
  func reportsWrongKeyName() {
    let found = problems([entry("flux-system", "age.key", [pair.recipient])])
    #expect(found[0].hasPrefix("Secret flux-system/sops-age contains no age key for Flux"))
    #expect(found[0].hasSuffix("age.key"))
  }

  @Test("reports manifests that the cluster cannot decrypt, but not the operators' secrets")
  func undecryptableFiles() throws {
    var random = SystemRandomNumberGenerator()
    let other = try AgeKeyPair(.x25519, using: &random).recipient
    let found = problems([entry("flux-system", "age.agekey", [other])])
    #expect(found[0].hasPrefix("the cluster cannot decrypt \(scratch.path)/a.sops.yaml: "))
  }
}

import HelixAge
import HelixModel
import HelixSOPS
import TestSupport
import Testing

@testable import HelixSecrets

@Suite("verification of the cluster's identities")
struct IdentityVerificationTests {
  private let scratch: ScratchFolder
  private let clusterKey: AgeKeyPair
  private let unrelatedKey: AgeKeyPair

  init() throws {
    var random = SystemRandomNumberGenerator()
    scratch = try ScratchFolder()
    clusterKey = try AgeKeyPair(.x25519, using: &random)
    unrelatedKey = try AgeKeyPair(.x25519, using: &random)
  }

  private func encrypt(_ name: String, for pair: AgeKeyPair) throws {
    var random = SystemRandomNumberGenerator()
    let sealed = try SOPSDocument.encrypt(
      Array("a: b\n".utf8), format: .yaml, file: name,
      options: EncryptionOptions(groups: [KeyGroup([.age(pair.recipient)])]),
      tools: EncryptionTools(now: Timestamp(secondsSince1970: 1_700_000_000)), random: &random)
    try scratch.write(sealed, to: name)
  }

  private func verifyIdentities(_ files: [String], rules: [(String, AgeKeyPair)]) throws
    -> IdentityCheck
  {
    let text = rules.map { "  - path_regex: \($0.0)\n    age: \($0.1.recipient)\n" }.joined()
    let config = try SOPSConfig.read(
      "creation_rules:\n\(text)", file: "\(scratch.path)/.sops.yaml")
    let identity = try AgeKeys().identity(
      String(decoding: clusterKey.identity.reveal(), as: UTF8.self))
    let finding = IdentityFinding(
      source: "test", identities: [identity], problem: nil, isFromEnvironment: false,
      isConfigured: true)
    let scan = RepositoryScan(
      of: files.map { "\(scratch.path)/\($0)" }, config: config, workingFolder: "/",
      isRepository: false)
    return try IdentityVerification(ClusterAgeIdentities([finding]), scan: scan, config: config)
      .verify()
  }

  @Test(
    "decrypts one sample file per SOPS creation rule, and lists the files encrypted for other keys")
  func decryptsOneFilePerRule() throws {
    for name in ["a1.yaml", "a2.yaml", "b.yaml"] { try encrypt(name, for: clusterKey) }
    try encrypt("c.yaml", for: unrelatedKey)
    let proof = try verifyIdentities(
      ["a1.yaml", "a2.yaml", "b.yaml", "c.yaml"],
      rules: [("^a", clusterKey), ("^b", clusterKey), ("^c", unrelatedKey)])
    #expect(proof.problems.isEmpty)
    #expect(proof.recipients == [clusterKey.recipient])
    #expect(proof.files == 3)
    #expect(proof.decrypted.map { $0.suffix(7) } == ["a1.yaml", "/b.yaml"])
    #expect(proof.closedFiles.map { $0.suffix(6) } == ["c.yaml"])
  }

  @Test(
    "fails if a file should be encrypted for the cluster's key but uses another key"
  )
  func missingRecipient() throws {
    try encrypt("a.yaml", for: unrelatedKey)
    let proof = try verifyIdentities(["a.yaml"], rules: [("^a", clusterKey)])
    #expect(proof.problems.count == 1)
    #expect(proof.problems.first?.summary.contains("is not encrypted for") == true)
  }

  @Test(
    "requires the cluster's key in a SOPS creation rule, which needs no file yet")
  func noMatchingRuleOrFile() throws {
    try encrypt("a.yaml", for: unrelatedKey)
    #expect(try verifyIdentities(["a.yaml"], rules: [("^a", unrelatedKey)]).problems.count == 1)
    #expect(try verifyIdentities([], rules: [("^a", clusterKey)]).problems.isEmpty)
  }

  @Test("identity verification fails if an encrypted file is corrupt")
  func corruptFile() throws {
    try encrypt("a.yaml", for: clusterKey)
    let path = "\(scratch.path)/a.yaml"
    let text = String(decoding: try AtomicFile(reading: path).bytes, as: UTF8.self)
    try scratch.write(text.replacing("type:str]\nsops", with: "type:int]\nsops"), to: "a.yaml")
    #expect(try verifyIdentities(["a.yaml"], rules: [("^a", clusterKey)]).problems.count == 1)
  }
}

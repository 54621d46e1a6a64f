import Foundation
import HelixAge
import HelixModel
import TestSupport
import Testing

@testable import HelixSecrets

@Suite("identity sources")
struct IdentitySourcesTests {
  private let scratch: ScratchFolder

  init() throws {
    scratch = try ScratchFolder()
    try scratch.folder(".config/sops/age")
  }

  private func makeKeyPair() throws -> AgeKeyPair {
    var random = SystemRandomNumberGenerator()
    return try AgeKeyPair(.x25519, using: &random)
  }

  private func identityText(_ pair: AgeKeyPair) -> String {
    String(decoding: pair.identity.reveal(), as: UTF8.self)
  }

  private func writeKeyFile(_ name: String, _ pair: AgeKeyPair) throws -> String {
    try scratch.write(identityText(pair) + "\n", to: name)
  }

  private func sources(
    _ environment: [String: String], configured: String? = nil,
    run: @escaping IdentitySources.KeyCommandRunner = { _ in [] }
  ) -> IdentitySources {
    IdentitySources(
      environment: environment, home: scratch.path, configuredFile: configured, keys: AgeKeys(),
      run: run)
  }

  @Test(
    "loads age identities from cluster.yaml first, then in the same order as SOPS"
  )
  func loadsSourcesInOrder() throws {
    let keys = try (0..<6).map { _ in try makeKeyPair() }
    let printed = identityText(keys[4])
    let configured = try writeKeyFile("configured.key", keys[0])
    _ = try writeKeyFile(".config/sops/age/keys.txt", keys[5])
    let found = sources(
      [
        "SOPS_AGE_KEY": "\(identityText(keys[1])) \(identityText(keys[2]))",
        "SOPS_AGE_KEY_FILE": try writeKeyFile("env.key", keys[3]),
        "SOPS_AGE_KEY_CMD": "pass 'my key' a\\ b",
      ], configured: configured
    ) { program throws(Diagnostic) in
      let words = program.words
      guard words == ["pass", "my key", "a b"] else { throw Diagnostic("\(words)") }
      return Array(printed.utf8)
    }.findings()
    #expect(found.flatMap(\.recipients) == keys.map(\.recipient))
    #expect(found.map(\.isFromEnvironment) == [false, true, true, true, false])
    #expect(found.allSatisfy { $0.problem == nil })
  }

  @Test("reports an unreadable identity source and still loads the remaining sources")
  func continuesAfterUnreadableSource() throws {
    let pair = try makeKeyPair()
    let found = sources(
      ["SOPS_AGE_KEY_FILE": "/none", "SOPS_AGE_KEY": "AGE-SECRET-KEY-1BROKEN"],
      configured: try writeKeyFile("configured.key", pair)
    ).findings()
    #expect(found.flatMap(\.recipients) == [pair.recipient])
    #expect(found.compactMap(\.problem).count == 2)
    #expect(!"\(found.compactMap(\.problem))".contains("BROKEN"))
  }

  @Test("does not fall back to a personal key when Flux cannot use the project key")
  func unusableProjectKey() throws {
    let pair = try makeKeyPair()
    let configured = IdentityFinding(
      source: "cluster.yaml", identities: [], problem: nil, isFromEnvironment: false,
      isConfigured: true)
    let found = [configured] + sources(["SOPS_AGE_KEY": identityText(pair)]).findings()
    let cluster = ClusterAgeIdentities(found)
    #expect(cluster.identities.isEmpty)
    #expect(throws: Diagnostic.self) { try cluster.text() }
  }

  @Test("formats the configured identities as a key file for the cluster")
  func formatsClusterKeyFile() throws {
    let pair = try makeKeyPair()
    let found = sources(
      ["SOPS_AGE_KEY": identityText(try makeKeyPair())],
      configured: try writeKeyFile("configured.key", pair)
    ).findings()
    let keyFile = try ClusterAgeIdentities(found).text()
    #expect(
      String(decoding: keyFile.reveal(), as: UTF8.self)
        == "# public key: \(pair.recipient)\n\(identityText(pair))\n")
    let broken = sources(["SOPS_AGE_KEY": identityText(try makeKeyPair())], configured: "/none")
      .findings()
    #expect(throws: Diagnostic.self, "a missing configured file must be an error") {
      try ClusterAgeIdentities(broken).text()
    }
  }
}

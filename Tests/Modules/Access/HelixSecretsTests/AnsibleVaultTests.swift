import Foundation
import HelixModel
import Synchronization
import TestSupport
import Testing

@testable import HelixSecrets

private let oracles = ProcessInfo.processInfo.environment["HELIX_ORACLES"]

@Suite("ansible-vault decryption")
struct AnsibleVaultTests {
  private static let place = SourceLocation(file: "group_vars/all/vault.yml", line: 1, column: 1)
  /// `top secret`, encrypted by ansible-vault with the password `horse` and the vault id `prod`.
  private static let text = """
    $ANSIBLE_VAULT;1.2;AES256;prod
    66356139626332613036363265313533373238336632363130616561653737333132306238383233
    3235343666346138323234656633393733363665383561390a346136336635306238623830646530
    36323465633563396136386636383332613066396237623766343562323131366531616431323337
    6234303165616637370a373263343435313130623234316434656238643463383435356465306331
    6437
    """

  private let folder: ScratchFolder

  init() throws { folder = try ScratchFolder() }

  private func decrypt(
    _ text: String = text, with identities: [String], matching: Bool = false, asks: Bool = false,
    ask: @escaping @Sendable (String) -> SecretValue? = { _ in nil }
  ) throws -> String? {
    var settings = VaultSettings()
    settings.identities = identities
    settings.matchesLabels = matching
    settings.promptsForPassword = asks
    return try AnsibleVault(settings, ask: ask).decrypt(text, at: Self.place)
      .map { String(decoding: $0, as: UTF8.self) }
  }

  private struct Case: Decodable {
    var text: String
    var identities: [String]
    var matches: Bool
    var plain: String?
  }

  @Test(
    "decrypts or rejects valid and mutated vault files as Ansible does",
    .enabled(if: oracles != nil, "ansible is not in $HELIX_ORACLES/bin"))
  func sameAsAnsible() throws {
    var generator = SeededGenerator(seed: 34)
    let script = URL(filePath: #filePath).deletingLastPathComponent()
      .appending(path: "Reference/vault_cases.py").path
    let answer = try output(
      of: "\(oracles ?? "")/bin/python3",
      [script, folder.path, "\(tries(400))", "\(UInt32.random(in: 0...99_999, using: &generator))"])
    let cases = try answer.split(separator: "\n").map {
      try JSONDecoder().decode(Case.self, from: Data($0.utf8))
    }
    #expect(cases.contains { $0.plain == nil } && cases.contains { $0.plain != nil })
    for one in cases {
      let plain = try? decrypt(one.text, with: one.identities, matching: one.matches)
      #expect(plain == one.plain, "\(one)")
    }
  }

  @Test("reads the password from a file, a script or a prompt")
  func readsEachPasswordSource() throws {
    try folder.write(" horse\r\n", to: "file")
    try folder.program("#!/bin/sh\necho horse\n", "plain.sh")
    try folder.program(
      "#!/bin/sh\n[ \"$*\" = '--vault-id prod' ] && echo horse\n", "pass-client.py")
    for source in ["file", "plain.sh", "pass-client.py"] {
      #expect(try decrypt(with: ["prod@\(folder.path)/\(source)"]) == "top secret")
    }
    let questions = Mutex<[String]>([])
    let typed = try decrypt(with: ["prod@prompt"], asks: true) { question in
      questions.withLock { $0.append(question) }
      return SecretValue("horse")
    }
    #expect(typed == "top secret")
    #expect(
      questions.withLock(\.self) == ["Vault password (prod): ", "Vault password (default): "])
  }

  @Test("lists every password source tried and its error")
  func listsFailedPasswordSources() throws {
    #expect(throws: Diagnostic.self) { try decrypt(with: []) }
    try folder.write("cow", to: "wrong")
    try folder.write("", to: "empty")
    try folder.program("#!/bin/sh\nexit 3\n", "broken")
    let path = folder.path
    do {
      _ = try decrypt(with: [
        "\(path)/wrong", "a@\(path)/empty", "\(path)/broken", "b@\(path)/none",
      ])
      Issue.record("decryption succeeded with a wrong password")
    } catch let error as Diagnostic {
      #expect(
        error.summary
          == "no vault password decrypts group_vars/all/vault.yml (vault id \"prod\")")
      #expect(
        error.reason == "tried \(path)/wrong (vault id \"default\"); "
          + "\(path)/empty (vault id \"a\"): the password is empty; "
          + "\(path)/broken (vault id \"default\"): the script exited with status 3; "
          + "\(path)/none (vault id \"b\"): no such file or directory")
      #expect(error.remedy?.text.hasSuffix("--vault-id prod@FILE") == true)
    }
  }

  @Test("passes passwords to Ansible through files to avoid a second prompt")
  func passesPasswordsInFiles() throws {
    try folder.write("horse", to: "file")
    var settings = VaultSettings()
    settings.identities = ["prod@\(folder.path)/file", "\(folder.path)/none"]
    settings.promptsForPassword = true
    let environment = try AnsibleVault(settings) { _ in SecretValue("typed") }.environment()
    #expect(
      environment.variables["ANSIBLE_VAULT_IDENTITY_LIST"]
        == "prod@$HELIX_VAULT_PASSWORD_0,default@$HELIX_VAULT_PASSWORD_1")
    #expect(
      environment.files == [
        "HELIX_VAULT_PASSWORD_0": SecretValue("horse"),
        "HELIX_VAULT_PASSWORD_1": SecretValue("typed"),
      ])
    #expect(try AnsibleVault(VaultSettings()) { _ in nil }.environment().variables.isEmpty)
    settings.identities = ["\(folder.path)/none"]
    settings.promptsForPassword = false
    #expect(throws: Diagnostic.self) { try AnsibleVault(settings) { _ in nil }.environment() }
    // Without a dummy password, Ansible would prompt or exit.
    settings.skipsDecryption = true
    #expect(
      try AnsibleVault(settings) { _ in nil }.environment().files["HELIX_VAULT_PASSWORD_0"]
        == SecretValue("none"))
  }
}

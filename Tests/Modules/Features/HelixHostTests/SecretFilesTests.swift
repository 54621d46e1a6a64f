import HelixHost
import HelixModel
import HelixPlan
import HelixSpec
import Testing

@Suite("secret files written by earlier helix-infra versions")
struct SecretFilesTests {
  /// Returns whether a plan reveals the file's old content (`id=old`) when the task writes `id=new` without a secret.
  private func showsOldContent(
    dest: String = "/etc/app/conf", record: [String: String], isCredential: Bool = false
  ) -> Bool {
    let location = SourceLocation(file: "site.yaml")
    let entries = ["dest": dest, "content": "id=new"].map {
      Mapping.Entry(key: $0, keyLocation: location, value: YAMLNode(.text($1), at: location))
    }
    var call = TaskCall(
      module: "ansible.builtin.copy", arguments: Mapping(entries), host: "a", title: "copy",
      become: .root, location: location)
    call.sourceName = "conf"
    let fact = Fact.file("/etc/app/conf").request.id
    let answer = FactAnswer(status: 0, output: "file\nsha256 00\n\nid=old")
    var observation = Observation(hosts: ["a": .answered([fact: answer])])
    var records: SecretFiles.Records = ["a": record]
    SecretFiles.detect(
      in: observation, tasks: [call], addingTo: &records,
      looksLikeCredential: { _ in isCredential }, hasSecret: { _ in false })
    SecretFiles.redact(records, from: &observation)
    return observation.answer(fact, on: "a")?.output.contains("id=old") == true
  }

  @Test(
    "hides a file's old content if the recorded hash suggests that the file contains a secret",
    arguments: ["/etc/app/conf", "/etc/app"],
    [("id=‹secret id›", false), ("id=old", true), ("id=new", true)])
  func hidesFileWithMismatchedHash(dest: String, last: (content: String, isShown: Bool)) {
    let record = ["a/file:\(dest)\tcontent": shortDigest(last.content)]
    #expect(showsOldContent(dest: dest, record: record) == last.isShown)
  }

  @Test("hides an undeclared credential only if a task replaces content that it did not write")
  func undeclaredCredential() {
    #expect(!showsOldContent(record: [:], isCredential: true))
    #expect(showsOldContent(dest: "/etc/other", record: [:], isCredential: true))
    let record = ["a/file:/etc/app/conf\tcontent": shortDigest("id=old")]
    #expect(showsOldContent(record: record, isCredential: true))
  }

  @Test("shows the content of a file that is untracked or recorded as non-secret")
  func showsNonSecretFile() {
    #expect(showsOldContent(record: [:]))
    let record = ["a/file:/etc/app/conf\tcontent": "00", "secret in /etc/app/conf": "0"]
    #expect(showsOldContent(record: record))
  }
}

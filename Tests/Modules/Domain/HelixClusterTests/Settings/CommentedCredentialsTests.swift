import HelixCluster
import HelixModel
import Testing

@Suite("credentials in the comments of a YAML file")
struct CommentedCredentialsTests {
  @Test("a password is collected, but not the name of a secret")
  func secretReference() {
    var found = LiteralCredentials()
    found.add(yaml: "# etcd-s3-secret-key: { secret: s3-secret-key }\n# password: hunter2x\n")
    #expect(Set(found.values.map { String(decoding: $0.reveal(), as: UTF8.self) }) == ["hunter2x"])
  }
}

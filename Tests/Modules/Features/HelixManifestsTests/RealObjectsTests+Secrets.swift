@testable import HelixManifests
import HelixModel
import HelixSpec
@testable import ResourceTestSupport
import Testing

extension RealObjectsTests {
  @Test("applies a Secret, and reads it back as fingerprints", arguments: RealAPI.versions)
  func secret(version: String) throws {
    let api = try RealAPI(version)
    let identity = TemplateText("AGE-SECRET-KEY-1TEST")
    let manifest = SecretManifest(
      namespace: api.namespace, name: api.namespace, labels: ["app": "web"],
      annotations: ["example.org/a": "one", "example.org/b": "two"],
      data: [
        .init(key: "id.agekey", value: identity), .init(key: "b", value: TemplateText("two")),
      ],
      location: SourceLocation(file: "secret.yaml"))
    let namespace = ClusterNamespace(api: api.api, name: api.namespace, location: nil)
    let secret = ClusterSecret(api: api.api, manifest: manifest, holdsIdentities: false)
    try api.apply(api.plan([namespace, secret]))

    let live = try #require(try api.server.ask(LiveSecret.fact(manifest)))
    #expect(live.ownedDataKeys == ["id.agekey", "b"] && live.labels == manifest.labels)
    let two = try #require(live.values["b"])
    #expect(live.annotations["example.org/b"] == two && live.annotations["example.org/a"] != two)
    #expect(live.identities == [try #require(live.values["id.agekey"])])
    let keys = try #require(try api.server.ask(ClusterAgeKeys.fact(name: manifest.name)))
    #expect(keys.entries.map(\.identities) == [[], Array(live.identities)])
  }
}

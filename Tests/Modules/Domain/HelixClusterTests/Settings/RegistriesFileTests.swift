@testable import HelixCluster
import HelixModel
import Testing

@Suite("registries in cluster.yaml")
struct RegistriesFileTests {
  @Test(
    "rejects a plain-text credential and reports its location, but not its value",
    arguments: ["password", "auth", "identity_token"])
  func plainTextCredential(key: String) throws {
    let start = SourceLocation(file: "cluster.yaml", line: 1, column: 1)
    let valueLocation = SourceLocation(file: "cluster.yaml", line: 5, column: 19)
    func mapping(_ key: String, _ value: YAMLNode) -> Mapping {
      Mapping([Mapping.Entry(key: key, keyLocation: start, value: value)])
    }
    var declared = mapping(key, YAMLNode(.text("hunter2"), at: valueLocation))
    for parent in ["auth", "registry.example.org", "configs"] {
      declared = mapping(parent, YAMLNode(.mapping(declared), at: start))
    }

    var problems: [Diagnostic] = []
    _ = RegistriesFile(Located(declared, at: start), &problems)

    #expect(problems.map(\.summary) == ["\"\(key)\" must not be written in plain text"])
    let problem = try #require(problems.first)
    #expect(problem.location == valueLocation)
    #expect(!String(reflecting: problem).contains("hunter2"))
  }
}

import Foundation
import HelixModel
import HelixPlan
import Testing

@Suite("saving a plan")
struct CodingTests {
  private static var installWithBackup: ArtifactInstall {
    var install = ArtifactInstall(
      artifact: ArtifactReference(release: "v1", file: "k3s", checksums: "sums"), sha256: "00",
      path: "/k3s")
    install.keepingPreviousAt = "/k3s.prev"
    return install
  }

  private let everyInstruction: [Instruction] = [
    .run(script: "true"),
    .write(
      FileWrite(path: "/a", content: "x \(secret: SecretName("s")) \(learned: LearnedName("l"))")),
    .write(
      FileWrite(
        path: "/b",
        content: TemplateText(parts: [.coded("u:\(secret: SecretName("s"))", .encodedInBase64)]))),
    .install(Self.installWithBackup),
    .wait(Wait("it is there", script: "true", timeout: 3, diagnosis: "why", of: ["a", "b"])),
    .learn(LearnedName("l"), script: "echo"),
    .fetch(Fetch(script: "cat", localPath: "~/x", disposal: .merge)),
  ]

  private let allDiagnosticPlaces: [Diagnostic.Place] = [
    .source(SourceLocation(file: "f", line: 1, column: 2)), .host("a", address: "10.0.0.1"),
    .host("b", address: nil),
    .resource(ResourceAddress(.provider("linode"), kind: "pool", name: "burst")),
  ]

  private func plan() throws -> Plan {
    let address = ResourceAddress(host: "a", kind: "file", name: "/etc/hosts#1:2")
    let step = Step(
      StepID(address, "write"), title: "write", host: "a", instructions: everyInstruction,
      quorumCost: .membership)
    var changes = [
      Change(
        address: address, action: .create, fields: [FieldChange("x", before: "1", diff: "@@")],
        reason: "why", usedFacts: [UsedFact(host: "a", fact: FactID("f"), summary: "s")],
        steps: [step.id])
    ]
    for place in allDiagnosticPlaces {
      let why = Diagnostic("what", at: place)
      changes.append(
        Change(
          address: ResourceAddress(.cluster, kind: "k"), action: .none, reason: "",
          status: .deferred(why)
        ))
      changes.append(
        Change(
          address: ResourceAddress(.cluster, kind: "k"), action: .none, reason: "",
          status: .refused(why))
      )
    }
    return Plan(changes: changes, graph: try StepGraph([step]))
  }

  @Test("a saved plan is read back unchanged")
  func roundTrip() throws {
    let plan = try plan()
    let again = try JSONDecoder().decode(Plan.self, from: JSONEncoder().encode(plan))
    #expect(again.changes == plan.changes)
    #expect(again.graph == plan.graph)
  }

  private struct Resize: ProviderChange {
    static let provider = "cloud"
    var size: Int
    var summary: String { "resize" }
  }

  @Test(
    "encodes and decodes a provider instruction under the provider's name")
  func providerInstruction() throws {
    let instruction = Instruction.provider(AnyProviderChange(Resize(size: 2)))
    let json = try JSONEncoder().encode(instruction)
    #expect(String(decoding: json, as: UTF8.self) == #"{"cloud":{"size":2}}"#)

    let decoder = JSONDecoder()
    #expect(throws: DecodingError.self) { try decoder.decode(Instruction.self, from: json) }
    decoder.userInfo = AnyProviderChange.userInfo(accepting: [Resize.self])
    let decoded = try decoder.decode(Instruction.self, from: json)
    #expect(decoded == instruction)
    #expect(decoded != .provider(AnyProviderChange(Resize(size: 3))))
    for invalid in [#"{"other":{"size":2}}"#, #"{"cloud":{}}"#] {
      #expect(throws: DecodingError.self) {
        try decoder.decode(Instruction.self, from: Data(invalid.utf8))
      }
    }
  }

  @Test("a saved plan has no compiler-generated keys")
  func documentedKeysOnly() throws {
    let text = String(decoding: try JSONEncoder().encode(try plan()), as: UTF8.self)
    #expect(!text.contains("\"_0\""))
  }

  @Test(
    "parses a resource address from its text form",
    arguments: [
      "master-1/file:/etc/hosts", "cluster/kubeconfig", "linode/pool:burst", "a.b/sysctl:net.x",
    ])
  func addresses(text: String) throws {
    #expect(try #require(ResourceAddress(text)).description == text)
  }

  @Test("rejects invalid resource addresses", arguments: ["", "master-1", "/file", "a/"])
  func invalidAddresses(text: String) { #expect(ResourceAddress(text) == nil) }
}

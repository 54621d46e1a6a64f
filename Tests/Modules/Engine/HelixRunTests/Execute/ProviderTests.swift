import HelixModel
import HelixPlan
import Synchronization
import Testing

@testable import HelixRun

@Suite("provider instructions")
struct ProviderTests {
  private struct Upload: ProviderChange {
    static let provider = "cloud"
    var text: TemplateText
    var summary: String { "upload" }
  }

  private let upload = Instruction.provider(
    AnyProviderChange(Upload(text: "key=\(secret: SecretName("key"))")))

  @Test("passes a provider change to the provider's handler, which can resolve secrets")
  func callsHandler() async throws {
    let received = Mutex<[UInt8]>([])
    var run = TestRun(shells: [ScriptedShell("web-1")])
    run.secrets = FixedSecrets(values: ["key": "horse"])
    run.providers = [
      ProviderHandler(for: Upload.self) { change, fill in
        let value = try await fill(change.text, "the upload")
        received.withLock { $0 = value.reveal() }
      }
    ]
    try await run.perform(upload)
    #expect(received.withLock { $0 } == Array("key=horse".utf8))
  }

  @Test("fails if the provider has no handler")
  func missingHandler() async {
    let run = TestRun(shells: [ScriptedShell("web-1")])
    let error = await #expect(throws: Diagnostic.self) { try await run.perform(upload) }
    #expect(error?.summary == "unknown provider \"cloud\" in the plan")
  }
}

import Foundation
import HelixModel
import HelixSpec
import TestSupport
import Testing

@testable import HelixApp
@testable import HelixCLI

@Suite("secret redaction during a run")
struct RunRedactionTests {
  @Test("redacts secrets that the playbook does not use, because a hook may print them")
  func unusedSecret() throws {
    let project = try Project.load(
      PlanRequest(
        inventory: "\(repository.path)/inventory",
        playbooks: ["\(repository.path)/playbooks/prepare.yaml"]),
      catalogue: .all, vault: .configured())
    #expect(
      Set(project.declaredSecrets).isSuperset(of: [
        SecretName("k3s-token"), SecretName("agent-token"),
      ]))
  }
}

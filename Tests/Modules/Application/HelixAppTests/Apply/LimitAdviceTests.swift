import HelixModel
import HelixPlan
import Testing

@testable import HelixApp

@Suite("the --limit that apply suggests when some hosts have refused changes")
struct LimitAdviceTests {
  @Test("suggests a --limit without the refused hosts only if other hosts have changes to apply")
  func limit() {
    func change(_ host: String?, refused: Bool) -> Change {
      let scope = host.map { ResourceAddress.Scope.host(HostName($0)) } ?? .cluster
      return Change(
        address: ResourceAddress(scope, kind: "k"), action: refused ? .none : .update, reason: "",
        status: refused ? .refused(Diagnostic("no")) : .planned)
    }
    func limit(_ changes: [Change], _ given: String? = nil) -> String? {
      Plan(changes: changes, graph: .empty).limitWithoutRefusals(given)
    }
    let changes = [change("a", refused: true), change("b", refused: false)]
    #expect(limit(changes) == "all,!a")
    #expect(limit(changes, "a,b") == "a,b,!a")
    #expect(limit(changes + [change(nil, refused: true)]) == nil)
    #expect(limit([changes[0]]) == nil)
  }
}

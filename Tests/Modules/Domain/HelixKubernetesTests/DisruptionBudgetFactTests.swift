@testable import HelixKubernetes
import HelixModel
import HelixPlan
@testable import ResourceTestSupport
import TestSupport
import Testing

@Suite("the disruption budget fact")
struct DisruptionBudgetFactTests {
  private let host: ShellHost

  init() throws { host = try ShellHost() }

  @Test("reports blocking disruption budgets and queries pods only in their namespaces")
  func evictions() throws {
    try host.program("systemctl", "true")
    try host.program(
      "k3s",
      #"""
      case "$*" in
      *poddisruptionbudgets*)
        printf 'row\t0\tshop\tdb\t{"matchLabels":{"app":"db"}}\nrow\t\tnew\tfresh\t{}\nrow\t2\tweb\tfine\t{}\n'
        printf 'row\t0\tlonghorn-system\tinstance-manager-1a2b\t%s\nend\n' '{"matchLabels":{"longhorn.io/component":"instance-manager","longhorn.io/node":"worker-1"}}' ;;
      *'-n shop '*) printf 'pod\tshop\tdb-0\tworker-1\tRunning\tStatefulSet\t{"app":"db"}\npod\tshop\tdb-1\tworker-2\tPending\tStatefulSet\t{"app":"db"}\n' ;;
      *'-n new '*) ;;
      *) exit 1 ;;
      esac
      """#)
    let view = try #require(try host.ask(DisruptionBudgets.fact))
    // Longhorn's budget is ignored because Longhorn deletes it during the drain.
    #expect(view.budgets.map(\.name).sorted() == ["db", "fresh"])
    #expect(view.blockingBudgets(on: "worker-1").map(\.budget) == ["shop/db"])
    #expect(view.blockingBudgets(on: "worker-2").isEmpty)
    // A partial pod list is discarded, because it could hide a pod that makes the drain time out.
    for failing in ["new", "shop"] {
      try host.program(
        "k3s",
        #"""
        case "$*" in
        *poddisruptionbudgets*)
          printf 'row\t0\tshop\tdb\t{}\nrow\t0\tnew\tfresh\t{}\nend\n' ;;
        *'-n \#(failing) '*) exit 1 ;;
        esac
        """#)
      #expect(try host.ask(DisruptionBudgets.fact) == nil, "\(failing)")
    }
    try host.program("k3s", "exit 1")
    #expect(try host.ask(DisruptionBudgets.fact) == nil)
    try host.program("k3s", "case \"$*\" in *poddisruptionbudgets*) echo end ;; *) exit 1 ;; esac")
    #expect(try host.ask(DisruptionBudgets.fact)?.budgets == [])
  }

  @Test(
    "matches budget selectors with Kubernetes semantics",
    arguments: [
      ("{}", true), (#"{"matchLabels":{"app":"db"}}"#, true),
      (#"{"matchLabels":{"app":"db","tier":"x"}}"#, false),
      (#"{"matchExpressions":[{"key":"app","operator":"NotIn","values":["db"]}]}"#, false),
      (#"{"matchExpressions":[{"key":"app","operator":"In","values":["a","db"]}]}"#, true),
      (#"{"matchExpressions":[{"key":"tier","operator":"Exists"}]}"#, false),
      (#"{"matchExpressions":[{"key":"tier","operator":"DoesNotExist"}]}"#, true),
    ])
  func selectors(_ selector: String, _ covers: Bool) throws {
    let answer = """
      budget\tshop\tdb\t\(selector)
      pod\tshop\tdb-0\tworker-1\tRunning\tStatefulSet\t{"app":"db"}
      pod\tother\tdb-0\tworker-2\tRunning\tStatefulSet\t{"app":"db"}
      answered

      """
    let view = try #require(
      try DisruptionBudgets.fact.parse(FactAnswer(status: 0, output: answer)))
    #expect(view.blockingBudgets(on: "worker-1").isEmpty != covers)
    #expect(view.blockingBudgets(on: "worker-2").isEmpty)
  }
}

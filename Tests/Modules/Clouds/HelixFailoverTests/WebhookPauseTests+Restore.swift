@testable import HelixK3sOps
import HelixModel
import HelixPlan
@testable import HelixVolumes
@testable import ResourceTestSupport
import TestSupport
import Testing

extension WebhookPauseTests {
  /// Runs an instruction, which must be one that the host completes without the connection.
  func launch(_ instruction: Instruction) throws {
    guard case .launch(let background) = instruction else {
      throw Diagnostic("the instruction does not run in the background")
    }
    try cluster.api.perform(.run(script: background.script))
  }

  @Test("etcd restore ends the pause of an interrupted restore, but not that of a move", .long)
  func interruptedRestore() throws {
    try cluster.create(PauseManifests.webhook("policy"))
    try cluster.api.perform(WebhookPause.instruction)
    try launch(SnapshotRestore.admitServer(cluster.namespace))
    #expect(try policies("policy") == paused)
    // A restore pauses webhooks without the marker.
    try cluster.run(WebhookPause(objects: cluster.objects()).completionPhase)
    try launch(SnapshotRestore.admitServer(cluster.namespace))
    #expect(try policies("policy") == original)
  }

  @Test("etcd restore pauses a webhook until k3s has updated its Node", .long)
  func nodeWebhook() throws {
    let node = cluster.namespace
    try cluster.create(
      "{ apiVersion: v1, kind: Node, metadata: { name: NS, labels: { app: NS } } }",
      PauseManifests.webhook("storage", on: "nodes").replacing("CREATE", with: "UPDATE")
        .replacing("NotIn, values: [exempt]", with: "In, values: [NS]"))
    defer { _ = try? cluster.api.kubectl("delete node \(node)") }
    let isBlocked = try pollBlocking {
      try cluster.api.attempt("kubectl label node \(node) a=b --dry-run=server").errors
        .contains("failed calling webhook")
    }
    try #require(isBlocked)
    // Like k3s, the stub retries its update only after the Node has changed.
    try cluster.api.server.host.stub(
      "journalctl",
      """
      /usr/local/bin/k3s kubectl get node \(node) -o yaml | grep -q helix.infra/retry &&
        /usr/local/bin/k3s kubectl annotate node \(node) k3s.io/hostname=a >/dev/null &&
        echo 'Annotations and labels have been set successfully on node: \(node)'
      /usr/local/bin/k3s kubectl taint node \(node) node.kubernetes.io/not-ready- >/dev/null 2>&1
      """)
    try launch(SnapshotRestore.admitServer(node))
    let annotations = try cluster.get("node \(node)", "{.metadata.annotations}")
    #expect(annotations == #"{"k3s.io/hostname":"a"}"#)
    #expect(try policies("storage") == original)
  }
}

import HelixKubernetes
import HelixModel
import HelixPlan
import HelixRollout

/// The requests of a restored server that an unreachable admission webhook can block.
///
/// They run in the background, so that the server restores the webhook's policy even if the run is killed.
extension SnapshotRestore {
  /// Deletes a node's password, because the snapshot may contain the password of an earlier machine.
  static func deletePassword(of node: String) -> Instruction {
    let script = renderScript(
      """
      \(ScriptLibrary.webhooks)
      delete_password() { \(NodeDeletion(name: node).deletePassword); }
      helix_despite_webhooks delete_password
      """)
    return .launch(BackgroundScript("delete the node password", script: script, timeout: 600))
  }

  /// Ends the pause of an interrupted restore, and pauses the webhooks that keep k3s from updating its Node.
  static func admitServer(_ node: String) -> Instruction {
    let script = renderScript(.restoreAdmitServer(node: node, marker: webhookPauseMarker))
    return .launch(BackgroundScript("let k3s update Node \(node)", script: script, timeout: 900))
  }

  /// The name of the webhook configuration that exists while a failover, failback or drill has paused the webhooks.
  package static let webhookPauseMarker = "helix-paused"
}

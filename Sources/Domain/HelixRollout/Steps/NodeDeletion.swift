import HelixModel
package import HelixPlan
import HelixSpec

/// The commands, run on a server, that delete a Node object and its password Secret.
package struct NodeDeletion {
  let name: String

  package init(name: String) {
    self.name = name
  }

  /// Returns the instructions that delete the Node and wait until it is gone.
  ///
  /// k3s first removes the node's etcd member (pkg/etcd/member_controller.go).
  package func instructions(machineID: String) -> [Instruction] {
    [
      .run(script: deleteScript(machineID)),
      .wait(
        Wait("node \(name) is deleted", script: nodeIsDeletedScript, timeout: 120, interval: 2)),
    ]
  }

  private var machineIDCommand: String {
    "NO_PROXY='*' timeout 20 \(K3sPaths.binary) kubectl get node \(shellQuoted(name)) --ignore-not-found"
      + #" -o jsonpath='{.status.nodeInfo.machineID}'"#
  }

  /// Returns a script that deletes the Node and its password, unless the Node's machine ID has changed.
  ///
  /// The check protects a machine that joined under the same name after planning, and whose password is in use.
  private func deleteScript(_ machineID: String) -> String {
    """
    set -e
    found=$(\(machineIDCommand))
    case $found in
    \(shellQuoted(machineID)))
      NO_PROXY='*' timeout 100 \(K3sPaths.binary) kubectl delete node \(shellQuoted(name)) --ignore-not-found ;;
    '') ;;
    *) echo \(shellQuoted("node \(name) now belongs to another machine")) >&2; exit 1 ;;
    esac
    \(deletePassword)
    """
  }

  /// The script that deletes the password Secret.
  ///
  /// It retries, because it often follows the loss of an etcd member, and an election fails pending requests.
  package var deletePassword: String {
    let command =
      "NO_PROXY='*' timeout 20 \(K3sPaths.binary) kubectl -n kube-system delete secret "
      + "\(shellQuoted("\(name).node-password.k3s")) --ignore-not-found --wait=false"
    return "attempts=0; until \(command); do [ $((attempts += 1)) -lt 3 ] || exit 1; sleep 3; done"
  }

  private var nodeIsDeletedScript: String {
    """
    found=$(NO_PROXY='*' timeout 20 \(K3sPaths.binary) kubectl get node \(shellQuoted(name)) \\
      --ignore-not-found -o jsonpath='{.metadata.name}') && [ -z "$found" ]
    """
  }
}

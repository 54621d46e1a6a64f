import HelixHost
import HelixModel
import HelixSpec

extension Project {
  /// The files written by the playbooks, or nil if command-line options filter or alter the tasks.
  var managedFiles: ManagedFiles? {
    guard operation == nil, request.isUnfiltered, request.lost == nil,
      request.extraVariables.isEmpty
    else { return nil }
    // The file list is complete only if no play is delegated to Ansible. A delegated play may write any file, and
    // `delegate_to` lets it write to any host.
    let isNative = plays.allSatisfy { $0.ansiblePlay == nil }
    let included = isNative ? request.playbooks + plays.map(\.location.file) : []
    var files = ManagedFiles(
      tasks: tasks, playbooks: request.playbooks.map(identifier), covering: included.map(identifier)
    )
    if let k3s = inventory.cluster?.k3s { files.declareFiles(of: k3s) }
    return files
  }

  /// Throws an error for each file that both a native task and `k3s.files` write.
  func refuseFileConflicts() throws(Diagnostics) {
    guard let k3s = inventory.cluster?.k3s else { return }
    let conflicts = ManagedFiles.conflicts(between: tasks, and: k3s)
    guard conflicts.isEmpty else { throw Diagnostics(conflicts) }
  }

  /// Returns a playbook identifier that is stable across checkouts.
  ///
  /// The identifier includes the inventory path, because a different inventory may make the playbook write different
  /// files to the same host.
  private func identifier(ofPlaybook path: String) -> String {
    let paths = [request.inventory, path].map { path in
      path.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
    }
    return (paths + [inventory.cluster?.name.value ?? ""]).joined(separator: "\n")
  }
}

import HelixHost
import HelixModel
import HelixSpec

extension Project {
  /// The files that the playbooks write; nil if options select or alter their tasks.
  var managedFiles: ManagedFiles? {
    guard operation == nil, request.isUnfiltered, request.lost == nil,
      request.extraVariables.isEmpty
    else { return nil }
    // A delegated play may write any file, and with `delegate_to` on any host.
    let isNative = plays.allSatisfy { $0.ansible == nil }
    let included = isNative ? request.playbooks + plays.map(\.location.file) : []
    return ManagedFiles(
      tasks: tasks, playbooks: request.playbooks.map(identifier), covering: included.map(identifier)
    )
  }

  /// Returns an identifier of a playbook that is the same in every checkout.
  ///
  /// It includes the inventory, because with another inventory the playbook may write other files to the same host.
  private func identifier(ofPlaybook path: String) -> String {
    let paths = [request.inventory, path].map { path in
      path.split(separator: "/").filter { $0 != "." }.joined(separator: "/")
    }
    return (paths + [inventory.cluster?.name.value ?? ""]).joined(separator: "\n")
  }
}

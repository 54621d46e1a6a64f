import FoundationEssentials
import HelixAnsible
import HelixModel
import HelixPlan
import HelixSpec

extension Project {
  /// Refuses the run if an inventory host has a name that the run reserves for local commands.
  ///
  /// Otherwise, commands meant for the local aws CLI or Ansible would be sent to that host.
  func refuseHostNameConflicts() throws(Diagnostics) {
    for name in catalogue.localHosts.sorted() {
      guard let conflict: Diagnostic = inventory.nameConflict(with: name) else { continue }
      let scope: ResourceAddress.Scope = .provider(name.rawValue)
      if desired.resources.contains(where: { $0.address.scope == scope }) {
        throw Diagnostics(conflict)
      }
    }
    if let conflict: Diagnostic = inventory.nameConflict(with: .ansible),
      desired.resources.contains(where: { $0 is AnsiblePlays })
    {
      throw Diagnostics(conflict)
    }
  }
}

extension SavedPlan {
  /// Returns the saved plan, using the current plan to resolve ambiguous resource addresses.
  ///
  /// In a stored address, `aws`, `linode` and `cluster` can each mean either a host or a built-in scope.
  func resolvingAddresses(as current: Plan) throws -> SavedPlan {
    func isAmbiguous(_ address: ResourceAddress) -> Bool {
      ResourceAddress(address.description)?.scope != address.scope
    }
    var known: [String: any Sendable] = [:]
    for change in current.changes where isAmbiguous(change.address) {
      known[change.address.description] = change.address
    }
    for step in current.graph.steps where isAmbiguous(step.id.address) {
      known[step.id.description] = step.id
    }
    guard !known.isEmpty, let key = CodingUserInfoKey.knownValues else { return self }
    let decoder: JSONDecoder = self.decoder
    decoder.userInfo[key] = known
    return try decoder.decode(SavedPlan.self, from: JSONEncoder().encode(self))
  }
}

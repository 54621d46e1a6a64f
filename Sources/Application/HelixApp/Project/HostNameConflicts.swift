import Foundation
import HelixAnsible
import HelixModel
import HelixPlan
import HelixSpec

extension Project {
  /// Refuses a run that would send the commands of the local aws CLI or Ansible to an inventory host.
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
  /// Returns the saved plan with its ambiguous addresses resolved as in the current plan.
  ///
  /// A stored address does not distinguish a host named `aws`, `linode` or `cluster` from the scope of that name.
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
    let decoder: JSONDecoder = JSONDecoder()
    decoder.userInfo = AnyProviderChange.userInfo(accepting: Catalogue.providerChanges)
    decoder.userInfo[key] = known
    return try decoder.decode(SavedPlan.self, from: JSONEncoder().encode(self))
  }
}

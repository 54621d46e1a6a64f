internal import HelixModel

/// Merges a host's variables in Ansible's precedence order.
///
/// From lowest to highest: `all` in the inventory file, the other groups in that file (by depth, then
/// `ansible_group_priority`, then name), group_vars/all, the other group_vars in the same order, the host in the
/// inventory file, and host_vars. So group_vars/all overrides a child group's vars in hosts.yaml.
///
/// Files next to a playbook override the inventory's files at the same level (ansible-core's
/// lib/ansible/vars/manager.py and its setting VARIABLE_PRECEDENCE).
///
/// At each level, SOPS files apply last, because a later vars plugin reads them. A group's encrypted variables
/// therefore override the plaintext variables of its children.
struct VariablePrecedence {
  private let draft: InventoryDraft
  /// Variables by group name, with one table per group_vars/ directory, lowest precedence first.
  private let groupFiles: [[String: FileVariables]]
  /// Variables by host name, in the same order as `groupFiles`.
  private let hostFiles: [[String: FileVariables]]
  /// A cache of merged group variables, shared by hosts with the same groups.
  private var groupCache: [[String]: Mapping] = [:]

  init(
    draft: InventoryDraft, groupFiles: [[String: FileVariables]],
    hostFiles: [[String: FileVariables]]
  ) {
    self.draft = draft
    self.groupFiles = groupFiles
    self.hostFiles = hostFiles
  }

  mutating func variables(of host: HostName) -> Mapping {
    var variables = groupVariables(draft.groupsByPrecedence(of: host))
    if let own = draft.hosts[host]?.variables, !own.isEmpty { variables = variables.merging(own) }
    for file in hostFiles.compactMap({ $0[host.rawValue] }) {
      variables = variables.merging(file.plain).merging(file.encrypted)
    }
    return variables
  }

  private mutating func groupVariables(_ groups: [String]) -> Mapping {
    if let known = groupCache[groups] { return known }
    let names = [InventoryDraft.all] + groups
    var merged = Mapping()
    for name in names { merged = merged.merging(draft.groups[name]?.variables ?? Mapping()) }
    for layer in [[InventoryDraft.all], groups] {
      for folder in groupFiles {
        let files = layer.compactMap { folder[$0] }
        for file in files { merged = merged.merging(file.plain) }
        for file in files { merged = merged.merging(file.encrypted) }
      }
    }
    groupCache[groups] = merged
    return merged
  }
}

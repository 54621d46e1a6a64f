import HelixModel
import HelixPlan

/// Predicts whether a user will have permission to run a task, taking earlier tasks into account.
extension TaskUser {
  /// The reason that a task needs root.
  struct RootRequirement {
    var reason: String
    /// A fix other than running the task as root.
    var remedy: Remedy?
  }

  private typealias Entry = PathAccess.Entry

  private static let setGroupIDBit = 0o2000
  private static let stickyBit = 0o1000

  /// Returns the reason that the change needs root, or nil if the user has sufficient permissions.
  func rootRequirement(for account: Account, _ access: PathAccess, _ facts: FactReader)
    -> RootRequirement?
  {
    if attributes.owner.map(account.user.matches) == false {
      return RootRequirement(reason: "only root can set another owner")
    }
    if attributes.group.map(account.isMember) == false {
      return RootRequirement(reason: "\(userDescription) is not in the requested group")
    }
    if ConnectionGuard.covers(file: path) {
      return RootRequirement(reason: "the lockout protection of the file requires root")
    }
    let (parent, isWritable) = directory(for: account, access, facts)
    let denied =
      isWritable ? nil : RootRequirement(reason: "\(userDescription) cannot write to the directory")
    let existing = plannedEntry(path, from: access.entry, account, facts) ?? access.entry
    if losesSetGroupID(existing, in: parent, account) {
      return RootRequirement(
        reason: "only root or a member of the group can set the set-group-ID bit")
    }
    if operation == .setAttributesRecursively, hasChangeByAnotherUser(below: path, facts) {
      return RootRequirement(reason: "an earlier task writes to the directory as another user")
    }
    guard let entry = existing else { return denied }
    let foreign = RootRequirement(
      reason: "the path or its contents belong to another user or group, which is preserved",
      remedy: isWritable ? "give the path to \(userDescription)" : nil)
    let isOwned = account.owns(entry)
    switch operation {
    case .setAttributes: return isOwned || attributes.isEmpty ? nil : foreign
    case .setAttributesRecursively:
      return isOwned && !access.hasUnmodifiableContents ? nil : foreign
    case .write where !access.isLink:
      let inheritsGroup = parent.mode & Self.setGroupIDBit != 0 && parent.group == entry.group
      let keepsGroup = attributes.group != nil || account.isMember(of: entry.group) || inheritsGroup
      return denied ?? (isOwned && keepsGroup ? nil : foreign)
    case .write, .unlink:
      let mayUnlink = isOwned || parent.mode & Self.stickyBit == 0 || account.owns(parent)
      return denied ?? (mayUnlink && !access.hasUnmodifiableContents ? nil : foreign)
    }
  }

  /// Whether the requested set-group-ID bit would be lost.
  ///
  /// chmod(2) silently clears the bit if the user is not a member of the file's group.
  private func losesSetGroupID(_ entry: Entry?, in parent: Entry, _ account: Account) -> Bool {
    let inherited = parent.mode & Self.setGroupIDBit != 0 ? parent.group : nil
    guard let permissions = attributes.permissions,
      let group = attributes.group ?? entry?.group ?? inherited, !account.isMember(of: group)
    else { return false }
    let mode = permissions.applied(to: entry.map { String($0.mode, radix: 8) }, isDirectory: true)
    return (Int(mode, radix: 8) ?? 0) & Self.setGroupIDBit != 0
  }

  /// Whether another user creates or changes a path in a directory earlier in the run.
  private func hasChangeByAnotherUser(below directory: String, _ facts: FactReader) -> Bool {
    facts.changing("file", on: host).contains { earlier in
      let path = FileContentResource.pathInDirectory(earlier.change)
      return (path ?? earlier.resource.address.name).hasPrefix("\(directory)/")
        && earlier.change.action != .delete && earlier.change.steps.first?.user?.become != become
    }
  }

  /// Returns the nearest parent directory that exists when the task runs, and whether the user can write to it.
  private func directory(
    for account: Account, _ access: PathAccess, _ facts: FactReader
  ) -> (entry: Entry, isWritable: Bool) {
    let missing = directories(above: path).prefix { $0 != access.parent }
    let created = missing.lazy.compactMap { plannedEntry($0, from: nil, account, facts) }.first
    guard
      let entry = created ?? plannedEntry(access.parent, from: access.parentEntry, account, facts)
    else { return (access.parentEntry, access.isParentWritable) }
    return (entry, account.canWrite(in: entry))
  }

  /// Predicts the attributes of a path after earlier tasks have run; nil if no earlier task affects the path.
  private func plannedEntry(
    _ path: String, from current: Entry?, _ account: Account, _ facts: FactReader
  ) -> Entry? {
    var result: Entry?
    for kind in ["file", "permissions-below", "permissions"] {
      for earlier in facts.changing(kind, on: host) where earlier.change.action != .delete {
        guard let task = (earlier.resource as? any FileTask)?.user else { continue }
        let isParent = task.path.hasPrefix("\(path)/")
        if let entry = result ?? current {
          let isBelow =
            task.operation == .setAttributesRecursively && path.hasPrefix("\(task.path)/")
          if task.path == path || isBelow { result = task.applied(to: entry) }
        } else if task.path == path || isParent {
          let isOurs = earlier.change.steps.first?.user?.become == become
          let entry = Entry(
            mode: 0o755, owner: isOurs ? account.user.number : "",
            group: isOurs ? account.groups[0].number : "")
          // A file's mode does not apply to its newly created parent directories.
          result = isParent && task.operation == .write ? entry : task.applied(to: entry)
        }
      }
    }
    return result
  }

  private func applied(to entry: Entry) -> Entry {
    let mode = attributes.permissions?.applied(to: String(entry.mode, radix: 8), isDirectory: true)
    return Entry(
      mode: mode.flatMap { Int($0, radix: 8) } ?? entry.mode,
      owner: attributes.owner ?? entry.owner, group: attributes.group ?? entry.group)
  }
}

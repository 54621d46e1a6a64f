import HelixModel
import HelixPlan
import HelixSpec

/// A resource of the `file`, `copy` or `template` module.
protocol FileTask: Resource {
  var user: TaskUser { get }
}

/// The owner, group and umask of new files and directories.
struct FileDefaults: Sendable {
  var owner = "root"
  var group = "root"
  var umask = 0o022

  var umaskDigits: String { String(umask, radix: 8).zeroPadded(to: 3) }
  var fileMode: String { String(0o666 & ~umask, radix: 8).zeroPadded(to: 4) }
}

/// Selects the user that runs a file task.
///
/// The task runs as the same user as in Ansible. If that user lacks permission, the plan is refused.
struct TaskUser: Sendable {
  /// The operation on the path, which determines the permissions that the task needs.
  enum Operation: Sendable {
    /// Replaces the content through a rename.
    case write
    /// Creates a directory, or sets the attributes of a path.
    case setAttributes
    case setAttributesRecursively
    /// Removes the path, or replaces it with a link.
    case unlink
  }

  let host: HostName
  private(set) var path: String
  /// The destination file to use if `path` is a directory.
  private var pathInDirectory: String?
  let operation: Operation
  let attributes: FileAttributes
  let become: Become
  private let isLoginSecret: Bool
  private let location: SourceLocation

  init(
    _ call: TaskCall, _ operation: Operation, path: String, pathInDirectory: String? = nil,
    attributes: FileAttributes
  ) {
    self.pathInDirectory = pathInDirectory
    host = call.host
    self.path = path
    self.operation = operation
    self.attributes = attributes
    become = call.become
    isLoginSecret = call.isLoginSecret
    location = call.location
  }

  private var pathAccessFact: Fact<PathAccess> {
    PathAccess.fact(
      path, follows: operation == .setAttributes || operation == .setAttributesRecursively,
      includesContents: operation == .unlink || operation == .setAttributesRecursively)
  }

  /// A copy of this value that targets `pathInDirectory`; nil if the task has no source file.
  private var inDirectory: TaskUser? {
    guard let pathInDirectory else { return nil }
    var inner = self
    inner.path = pathInDirectory
    inner.pathInDirectory = nil
    return inner
  }

  /// Returns a task's fact queries for each user that may run the task.
  func queries(_ own: [FactQuery]) -> [FactQuery] {
    let shared = own + [FactQuery(Account.fact, on: host)]
    guard become != .root else { return shared }
    let paths = [pathAccessFact, inDirectory?.pathAccessFact].compactMap(\.self).map {
      FactQuery($0, on: host)
    }
    return shared.map { $0.optional(as: .root) } + (shared + paths).map { $0.optional(as: become) }
  }

  /// Selects the user for the task, and calls `body` to compare the facts gathered as that user.
  func compare(
    _ facts: inout FactReader,
    _ body: (inout FactReader, FileDefaults) throws(Diagnostic) -> ComparisonOutcome
  ) throws(Diagnostic) -> ComparisonOutcome {
    guard become != .root else {
      // Read the umask without recording a dependency on the fact, because the steps of a saved plan already contain
      // the umask.
      let umask = facts.observation.value(of: Account.fact, on: host)?.umask
      return try body(&facts, FileDefaults(umask: umask ?? FileDefaults().umask))
    }
    facts.user = become
    defer { facts.user = .root }
    let account = try facts.read(Account.fact, on: host)
    let access = try facts.read(pathAccessFact, on: host)
    if access.resolvesToDirectory, let inDirectory { return try inDirectory.compare(&facts, body) }
    let defaults = FileDefaults(
      owner: account.user.number, group: account.groups[0].number, umask: account.umask)
    guard !account.isRoot else { return try body(&facts, FileDefaults(umask: account.umask)) }
    let rootFailure = facts.observation.answer(Account.fact.request.id, on: host)?.failure
    let obstacle = rootRequirement(for: account, access, facts)
    if access.isReadable {
      let outcome = try body(&facts, defaults)
      if case .unchanged = outcome { return outcome }
      if obstacle == nil {
        return assigningUser(outcome, as: account, isFenced: rootFailure == nil)
      }
    }
    facts.user = .root
    if obstacle == nil, rootFailure == nil {
      // The user gains access only through an earlier task, so read the current state as root.
      let outcome = try body(&facts, defaults)
      guard case .change(let change) = outcome, change.action != .create else {
        return assigningUser(outcome, as: account, isFenced: true)
      }
    }
    let cause = obstacle ?? RootRequirement(reason: "\(userDescription) cannot read \(path)")
    // Without sudo, `become` would not help, and the user's other tasks can still run.
    if var failure = rootFailure {
      failure.reason = "\(failure.summary); the task needs root because \(cause.reason)"
      failure.summary = "cannot manage \(path) without root"
      throw failure
    }
    return .refused(
      .needsRoot(insteadOf: become, because: cause.reason, alternative: cause.remedy, at: location))
  }

  /// A host-independent description of the user, for messages that must be identical on all hosts.
  var userDescription: String {
    if case .user(let name) = become { name } else { "the login user" }
  }

  private func assigningUser(
    _ outcome: ComparisonOutcome, as account: Account, isFenced: Bool
  ) -> ComparisonOutcome {
    guard case .change(var change) = outcome else { return outcome }
    let name: String? = if case .user(let name) = become { name } else { nil }
    for index in change.steps.indices {
      change.steps[index].user = StepUser(name: name, isFenced: isFenced)
    }
    change.fields.append(
      FieldChange("user", after: isLoginSecret ? userDescription : name ?? account.user.name))
    return .change(change)
  }
}

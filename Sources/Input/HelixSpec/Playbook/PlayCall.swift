package import HelixModel

/// A play with its tasks and roles in order, and all templates rendered.
package struct PlayCall: Sendable {
  package var name: String
  package var hosts: [HostName]
  package var items: [PlayItem]
  package var location: SourceLocation
  /// The position of the play in its playbook; nil if the play cannot be delegated to `ansible-playbook`.
  package var source: PlaySource?

  package init(
    name: String, hosts: [HostName], items: [PlayItem], location: SourceLocation,
    source: PlaySource? = nil
  ) {
    self.name = name
    self.hosts = hosts
    self.items = items
    self.location = location
    self.source = source
  }

  /// Returns the play delegated to `ansible-playbook`, or nil if that is not possible.
  package func delegated(
    because reason: Diagnostic, prompts: [VariablePrompt] = []
  ) -> PlayCall? {
    guard let source else { return nil }
    var play = self
    play.items = [
      .ansible(
        AnsiblePlay(
          name: name, source: source, location: location, reason: reason, prompts: prompts))
    ]
    return play
  }
}

/// The position of a play among all plays of a playbook and its imports, counted from 0 as Ansible does.
package struct PlaySource: Sendable, Hashable {
  /// The index of the playbook among those on the command line.
  package var playbook: Int
  /// The index of the play in the playbook.
  package var number: Int
  /// Whether this position also includes all later plays.
  ///
  /// This is true after an import that only Ansible can resolve, because the indexes of the later plays are unknown.
  package var includesLaterPlays: Bool

  package init(playbook: Int, number: Int, includesLaterPlays: Bool = false) {
    self.playbook = playbook
    self.number = number
    self.includesLaterPlays = includesLaterPlays
  }
}

/// A play that `ansible-playbook` runs.
package struct AnsiblePlay: Sendable, Hashable {
  package var name: String
  package var source: PlaySource
  package var location: SourceLocation
  /// The first construct in the play that is not supported natively.
  package var reason: Diagnostic
  /// The variables that the play prompts for before it starts.
  package var prompts: [VariablePrompt]
}

/// A variable that a play asks for (`vars_prompt`).
package struct VariablePrompt: Sendable, Hashable {
  package var name: String
  package var question: String
  /// Whether the input is hidden.
  package var isPrivate: Bool
  /// Whether the value must be entered twice.
  package var isConfirmed: Bool
  /// The value for empty input; nil if input is required.
  package var defaultValue: String?

  package init(
    name: String, question: String, isPrivate: Bool, isConfirmed: Bool, defaultValue: String?
  ) {
    self.name = name
    self.question = question
    self.isPrivate = isPrivate
    self.isConfirmed = isConfirmed
    self.defaultValue = defaultValue
  }
}

/// An item of a play: a task on each of its hosts, a built-in role, or the whole play if it is delegated.
package enum PlayItem: Sendable {
  case ansible(AnsiblePlay)
  /// The same task on one or more hosts; a loop gives one call per host and element.
  case tasks([TaskCall])
  case role(RoleCall)
}

/// One module call on one host.
package struct TaskCall: Sendable {
  /// The module's fully qualified name.
  package var module: String
  /// The arguments, rendered and validated against the module's spec, with aliases resolved.
  package var arguments: Mapping
  /// The contents of the file to copy, if they are not text.
  package var bytes: [UInt8]?
  /// The name of the source file, which is appended to `dest` if `dest` is a directory on the host.
  package var sourceName: String?
  package var host: HostName
  package var title: String
  /// The user that Ansible would run the task as.
  package var become: Become
  /// Whether the name of the login user is a secret.
  package var isLoginSecret = false
  package var location: SourceLocation
  /// The files and packages managed on this host by earlier tasks in the play.
  ///
  /// This is set only for tasks that react to changes, such as a service restart.
  package var earlierResources: [ResourceAddress] = []

  package init(
    module: String, arguments: Mapping, host: HostName, title: String, become: Become,
    location: SourceLocation
  ) {
    self.module = module
    self.arguments = arguments
    self.host = host
    self.title = title
    self.become = become
    self.location = location
  }
}

/// A built-in role on the hosts of its play.
package struct RoleCall: Sendable {
  package var role: String
  package var hosts: [HostName]
  /// The hosts to which each role was applied earlier in the run, by role name.
  package var earlierHostsByRole: [String: [HostName]]
  /// The roles that the run applies to any host after this call.
  package var laterRoles: Set<String> = []
  /// Every role that the run applies to any host.
  package var given: Set<String>
  package var location: SourceLocation

  package init(
    role: String, hosts: [HostName], earlier: [String: [HostName]] = [:],
    given: Set<String> = [], location: SourceLocation
  ) {
    self.role = role
    self.hosts = hosts
    self.earlierHostsByRole = earlier
    self.given = given
    self.location = location
  }
}

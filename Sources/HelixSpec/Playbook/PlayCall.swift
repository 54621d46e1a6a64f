package import HelixModel

/// What the playbooks call, in order: plays of items, every template already filled in.
package struct PlayCall: Sendable {
  package var name: String
  package var hosts: [HostName]
  package var items: [PlayItem]
  package var location: SourceLocation
  /// Where `ansible-playbook` finds it; nil for what it cannot or must not run.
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

  /// The same play, run by `ansible-playbook`; nil where that is not possible.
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

extension [Diagnostic] {
  /// The first of a play's problems that `ansible-playbook` does not have: then it runs the play.
  package func reasonForAnsible(afterOthers: Bool = false) -> Diagnostic? {
    first { $0.delegation == .always || $0.delegation == .afterOthers && afterOthers }
  }
}

/// A play's place among all that playbooks lead to, as Ansible counts them from 0.
package struct PlaySource: Sendable, Hashable {
  /// Among the playbooks of the command line.
  package var playbook: Int
  package var number: Int
  /// Whether all behind it belong to it, of which only Ansible knows how many there are.
  package var andLater: Bool

  package init(playbook: Int, number: Int, andLater: Bool = false) {
    self.playbook = playbook
    self.number = number
    self.andLater = andLater
  }
}

/// A play that `ansible-playbook` runs.
package struct AnsiblePlay: Sendable, Hashable {
  package var name: String
  package var source: PlaySource
  package var location: SourceLocation
  /// The first thing in it that is not native.
  package var reason: Diagnostic
  /// What it asks before it begins.
  package var prompts: [VariablePrompt]
}

/// A variable that a play asks for (`vars_prompt`).
package struct VariablePrompt: Sendable, Hashable {
  package var name: String
  package var question: String
  /// Whether the answer must not be seen.
  package var isPrivate: Bool
  /// Whether it has to be typed twice.
  package var isConfirmed: Bool
  /// What an empty answer means; nil when there must be one.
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

/// One line of a play: a task on each of its hosts, or a native role; or the whole play.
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
  /// Rendered and checked against the module's spec; aliases already replaced.
  package var arguments: Mapping
  /// What a file that it copies holds, where that is no text.
  package var bytes: [UInt8]?
  package var host: HostName
  package var title: String
  package var become: Become
  package var location: SourceLocation
  /// The files and packages of earlier tasks of the play on its host, for tasks that act on changes.
  package var earlier: [ResourceAddress] = []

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

/// A native role on the hosts of its play.
package struct RoleCall: Sendable {
  package var role: String
  package var hosts: [HostName]
  /// The hosts that were given each role before, by the role's name.
  package var earlier: [String: [HostName]]
  /// The roles that the run gives to anybody after this.
  package var later: Set<String> = []
  /// Every role that this run gives to anybody, before or after.
  package var given: Set<String>
  package var location: SourceLocation

  package init(
    role: String, hosts: [HostName], earlier: [String: [HostName]] = [:],
    given: Set<String> = [], location: SourceLocation
  ) {
    self.role = role
    self.hosts = hosts
    self.earlier = earlier
    self.given = given
    self.location = location
  }
}

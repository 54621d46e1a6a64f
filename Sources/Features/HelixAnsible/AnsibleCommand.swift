import HelixModel
import HelixPlan
package import HelixSpec

/// The command-line options that are forwarded to `ansible-playbook`.
package struct AnsibleOptions: Sendable, Hashable {
  /// The paths of the inventory files.
  package var inventory: [String]
  package var playbooks: [String]
  package var limit: String?
  package var tags: [String]
  package var skipTags: [String]
  package var extraVariables: [String]
  /// The names of the modules that run without Ansible.
  package var nativeModules: [String]
  /// The built-in roles, for which Ansible receives empty stubs.
  package var builtInRoles: [RoleSpec]

  package init(
    inventory: [String], playbooks: [String], limit: String?, tags: [String], skipTags: [String],
    extraVariables: [String], builtInRoles: [RoleSpec], nativeModules: [String] = []
  ) {
    self.nativeModules = nativeModules
    self.inventory = inventory
    self.playbooks = playbooks
    self.limit = limit
    self.tags = tags
    self.skipTags = skipTags
    self.extraVariables = extraVariables
    self.builtInRoles = builtInRoles
  }
}

/// The shell scripts that run consecutive plays in one `ansible-playbook` process.
struct AnsibleCommand: Sendable {
  let plays: [AnsiblePlay]
  let options: AnsibleOptions
  /// The cluster's servers, which a play may stop only one at a time.
  let servers: [HostName]

  /// The reason the plays need Ansible: the first unsupported feature and its location.
  var delegationReason: String {
    guard let diagnostic = plays.first?.reason else { return "" }
    return diagnostic.summary
      + (diagnostic.location.map { ", \($0.file):\($0.line):\($0.column)" } ?? "")
  }

  /// The script library that defines the `helix_setup` shell function.
  private var setupLibrary: ScriptLibrary {
    let roles = options.builtInRoles.map { $0.name.split(separator: ".").last ?? "" }
    let positions = plays.map { play in
      "\(playbookIndices.firstIndex(of: play.source.playbook) ?? 0):\(play.source.number)"
        + (play.source.includesLaterPlays ? "+" : "")
    }
    return ScriptLibrary(
      .ansibleSetup(
        roles: roles.joined(separator: " "),
        modules: options.nativeModules.filter {
          $0.contains(".") && !$0.hasPrefix("ansible.builtin.") && !$0.hasPrefix("ansible.legacy.")
        }.joined(separator: " "), plays: positions.joined(separator: " "),
        servers: servers.map(\.rawValue).joined(separator: " "),
        decryptionsPy: ScriptSource.decryptionsPy.text,
        disclosurePy: ScriptSource.disclosurePy.text, pausePy: ScriptSource.pausePy.text,
        reportPy: ScriptSource.reportPy.text, secretsPy: ScriptSource.secretsPy.text,
        templatesPy: ScriptSource.templatesPy.text))
  }

  /// The indices of the playbooks that contain delegated plays.
  ///
  /// Only these playbooks are passed to Ansible, so that it starts faster.
  var playbookIndices: [Int] { Set(plays.map(\.source.playbook)).sorted() }

  private func arguments(without hosts: [HostName] = []) -> [String] {
    // Add the implicit localhost, because "all" excludes it. If the limit contains a comma, Ansible treats colons as
    // part of host names instead of as separators.
    let limit = options.limit ?? "all,localhost"
    let separator = limit.contains(":") && !limit.contains(",") ? ":" : ","
    let remaining =
      hosts.isEmpty
      ? options.limit : ([limit] + hosts.map { "!\($0)" }).joined(separator: separator)
    let named = [
      ("--inventory", options.inventory), ("--limit", remaining.map { [$0] } ?? []),
      ("--tags", options.tags), ("--skip-tags", options.skipTags),
      ("--extra-vars", options.extraVariables),
    ]
    return named.flatMap { name, values in values.flatMap { [name, $0] } }
      + playbookIndices.map { options.playbooks[$0] }
  }

  private var quotedArguments: String { arguments().map(shellQuoted).joined(separator: " ") }
}

// MARK: - Checks

extension AnsibleCommand {
  /// The changes that Ansible's check mode predicts for the plays.
  var check: Fact<AnsibleCheck> {
    let locations = plays.map { "\($0.location)" }.joined(separator: " ")
    return Fact<AnsibleCheck>(
      "ansible:\(locations)",
      command: """
        \(setupLibrary)
        dir=$(mktemp -d) || exit
        trap 'rm -rf "$dir"' EXIT
        helix_setup "$dir"
        # The user's notification callbacks must not report a check.
        export ANSIBLE_CALLBACKS_ENABLED=helix.infra.report
        unset HELIX_PID
        echo "folder $PWD"
        ansible-playbook --check --diff \(quotedArguments) 2>&1
        """,
      parse: { (answer) throws(Diagnostic) in try AnsibleCheck(answer, of: self) },
      summary: { $0.summary })
  }

  /// A script that runs Ansible's syntax check, and exits with its status.
  var syntaxCheck: String {
    renderScript(
      """
      \(setupLibrary)
      dir=$(mktemp -d)
      trap 'rm -rf "$dir"' EXIT
      helix_setup "$dir"
      unset ANSIBLE_STDOUT_CALLBACK HELIX_PID
      echo "folder $PWD"
      ansible-playbook --syntax-check \(quotedArguments) 2>&1 || exit "$?"
      """)
  }
}

// MARK: - Runs

extension AnsibleCommand {
  private static func eventsLibrary(isLast: Bool) -> ScriptLibrary {
    ScriptLibrary(.ansibleEvents(isLast: isLast))
  }

  /// Starts `ansible-playbook`, and streams its output until it pauses at a gate or exits.
  func start(without hosts: [HostName], isLast: Bool) -> Instruction {
    .run(
      titled: "run ansible-playbook",
      renderScript(
        .ansibleStart(
          arguments: arguments(without: hosts), ansibleSetup: setupLibrary,
          ansibleEvents: Self.eventsLibrary(isLast: isLast))))
  }

  /// Resumes a paused `ansible-playbook` process, allowing it to stop a server.
  ///
  /// The instruction streams the output until the process pauses at the next gate or exits.
  static func openGate(_ gate: String, isLast: Bool) -> Instruction {
    .run(
      titled: "continue ansible-playbook",
      renderScript(.ansibleOpenGate(gate: gate, ansibleEvents: eventsLibrary(isLast: isLast))))
  }
}

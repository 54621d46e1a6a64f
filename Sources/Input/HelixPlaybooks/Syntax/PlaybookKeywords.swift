internal import HelixModel
import HelixTemplates

/// The supported and unsupported Ansible keywords of a playbook element.
struct PlaybookKeywords {
  /// The element's name in error messages, such as "a play".
  let elementName: String
  let supportedKeywords: Set<String>
  /// Valid Ansible keywords that native plays do not support.
  let unsupportedKeywords: Set<String>

  /// Returns an error if the key is unknown or unsupported.
  func problem(with entry: Mapping.Entry) -> Diagnostic? {
    if supportedKeywords.contains(entry.key) { return nil }
    guard unsupportedKeywords.contains(entry.key) || entry.key.hasPrefix("with_") else {
      return unknownKeyError(entry)
    }
    return Diagnostic(
      "\"\(entry.key)\" is not supported in native plays",
      reason: "ignoring it would change the behavior of \(elementName)",
      remedy: Self.remedies[entry.key] ?? "remove it, or run this playbook with ansible-playbook",
      at: entry.keyLocation
    ).delegated()
  }

  func unknownKeyError(_ entry: Mapping.Entry) -> Diagnostic {
    Diagnostic(
      "unknown key \"\(entry.key)\" in \(elementName)",
      remedy: suggestion(for: entry.key, among: supportedKeywords.union(unsupportedKeywords))
        ?? "remove it",
      at: entry.keyLocation)
  }

  /// Returns whether a key is an Ansible keyword, supported or not.
  func isKeyword(_ key: String) -> Bool {
    supportedKeywords.contains(key) || unsupportedKeywords.contains(key) || key.hasPrefix("with_")
  }
}

extension PlaybookKeywords {
  static let play = PlaybookKeywords(
    elementName: "a play",
    supportedKeywords: [
      "any_errors_fatal", "become", "become_method", "become_user", "gather_facts", "hosts",
      "name", "post_tasks", "pre_tasks", "roles", "tags", "tasks", "vars", "vars_files",
    ],
    unsupportedKeywords: commonUnsupportedKeywords.union([
      "fact_path", "force_handlers", "gather_subset", "gather_timeout", "handlers",
      "max_fail_percentage", "order", "serial", "strategy", "vars_prompt",
    ]))

  static let importPlaybook = PlaybookKeywords(
    elementName: "import_playbook",
    supportedKeywords: [
      "import_playbook", "ansible.builtin.import_playbook", "name", "tags", "vars",
    ],
    unsupportedKeywords: ["when"])

  static let task = PlaybookKeywords(
    elementName: "a task",
    supportedKeywords: [
      "args", "become", "become_method", "become_user", "loop", "loop_control", "name", "tags",
      "vars", "with_items",
    ],
    unsupportedKeywords: commonUnsupportedKeywords.union([
      "action", "always", "any_errors_fatal", "async", "block", "changed_when", "delay",
      "delegate_facts", "delegate_to", "failed_when", "listen", "local_action", "notify", "poll",
      "register", "rescue", "retries", "until", "when",
    ]))

  static let role = PlaybookKeywords(
    elementName: "a role", supportedKeywords: ["role", "name", "tags"],
    unsupportedKeywords: commonUnsupportedKeywords.union([
      "any_errors_fatal", "become", "become_method", "become_user", "delegate_facts",
      "delegate_to", "vars", "when",
    ]))

  static let loopControl = PlaybookKeywords(
    elementName: "loop_control", supportedKeywords: ["label", "loop_var"],
    unsupportedKeywords: ["break_when", "extended", "extended_allitems", "index_var", "pause"])

  /// Unsupported keywords common to plays, roles and tasks.
  private static let commonUnsupportedKeywords: Set<String> = [
    "become_exe", "become_flags", "check_mode", "collections", "connection", "debugger", "diff",
    "environment", "ignore_errors", "ignore_unreachable", "module_defaults", "no_log", "port",
    "remote_user", "run_once", "throttle", "timeout",
  ]

  private static let remedies: [String: Remedy] = [
    "block": "move the tasks out of the block",
    "connection": "set ansible_connection in the inventory",
    "handlers": "remove them, and set the state of each service in a task",
    "include_tasks": "move the tasks into this play",
    "import_tasks": "move the tasks into this play",
    "notify": "remove it, and set the state of the service in a task",
    "port": "set ansible_port in the inventory",
    "register": "remove it, and every use of the variable",
    "remote_user": "set ansible_user in the inventory",
    "vars_prompt": "pass the values with -e",
    "when": "select the hosts with the play's hosts:",
    "with_dict": "use loop with a list",
    "max_fail_percentage":
      "remove it: a failed step already stops only the steps that depend on it",
  ]
}

internal import HelixModel

/// An unsupported Ansible setting that causes a warning because it can affect a play's hosts, variables or values.
///
/// Names and defaults are from `ansible-config list -t all` of ansible-core 2.19 and 2.22.
struct UnsupportedSetting: Sendable {
  /// The setting's names in ansible.cfg, as `section.key`.
  let keys: [String]
  let environment: [String]
  /// A description of helix-infra's behavior, for the warning.
  private let behavior: String
  /// Returns whether helix-infra already behaves as the setting's value requires.
  ///
  /// The argument is the value, lowercased and split at commas.
  private let isSatisfied: @Sendable ([String]) -> Bool

  private init(
    _ keys: [String], _ environment: [String], _ behavior: String,
    unless isSatisfied: @escaping @Sendable ([String]) -> Bool = { _ in false }
  ) {
    self.keys = keys
    self.environment = environment
    self.behavior = behavior
    self.isSatisfied = isSatisfied
  }

  private static func isTrue(_ words: [String]) -> Bool {
    AnsibleConfiguration.isTrue(words.joined())
  }

  static let all = hosts + variables + sops + templates + tasks + connections

  private static let hosts: [UnsupportedSetting] = [
    .init(
      ["inventory.enable_plugins"], ["ANSIBLE_INVENTORY_ENABLED"],
      "reads both YAML and INI hosts files",
      unless: { Set($0).isSuperset(of: ["yaml", "ini"]) }),
    .init(
      ["defaults.inventory_ignore_extensions", "inventory.ignore_extensions"],
      ["ANSIBLE_INVENTORY_IGNORE"], "skips only the default extensions in an inventory directory"),
    .init(
      ["defaults.inventory_ignore_patterns", "inventory.ignore_patterns"],
      ["ANSIBLE_INVENTORY_IGNORE_REGEX"], "also reads the hosts files that match these patterns"),
    .init(
      ["defaults.force_valid_group_names"], ["ANSIBLE_TRANSFORM_INVALID_GROUP_CHARS"],
      "keeps group names as written", unless: { $0 == ["never"] || $0 == ["ignore"] }),
    .init(
      ["inventory_plugins.use_extra_vars", "inventory_plugin_generator.use_extra_vars"],
      ["ANSIBLE_INVENTORY_USE_EXTRA_VARS", "ANSIBLE_GENERATOR_USE_EXTRA_VARS"],
      "does not pass -e to inventory plugins", unless: { !isTrue($0) }),
    .init(
      ["defaults.yaml_valid_extensions", "inventory_plugin_yaml.yaml_valid_extensions"],
      ["ANSIBLE_YAML_FILENAME_EXT", "ANSIBLE_INVENTORY_PLUGIN_EXTS"],
      "reads .yml, .yaml and .json files", unless: { $0 == [".yml", ".yaml", ".json"] }),
  ]

  private static let variables: [UnsupportedSetting] = [
    .init(
      ["defaults.hash_behaviour"], ["ANSIBLE_HASH_BEHAVIOUR"],
      "replaces mappings instead of merging them", unless: { $0 == ["replace"] }),
    .init(["defaults.precedence"], ["ANSIBLE_PRECEDENCE"], "uses the default variable precedence"),
    .init(
      ["defaults.playbook_vars_root"], ["ANSIBLE_PLAYBOOK_VARS_ROOT"],
      "reads the variables next to the playbook that contains a play", unless: { $0 == ["top"] }),
    .init(
      ["defaults.playbook_dir"], ["ANSIBLE_PLAYBOOK_DIR"],
      "reads the variables in the working directory for commands without a playbook"),
    .init(
      ["defaults.vars_plugins_enabled"], ["ANSIBLE_VARS_ENABLED"],
      "reads group_vars/ and host_vars/, including SOPS files, and runs no other vars plugin",
      unless: { Set($0).subtracting(["community.sops.sops"]) == ["host_group_vars"] }),
    .init(["defaults.vars_plugins"], ["ANSIBLE_VARS_PLUGINS"], "runs no custom vars plugin"),
    .init(
      ["defaults.run_vars_plugins", "vars_host_group_vars.stage"],
      ["ANSIBLE_RUN_VARS_PLUGINS", "ANSIBLE_VARS_PLUGIN_STAGE"],
      "reads variable files with the default precedence",
      unless: { $0 == ["demand"] || $0 == ["task"] }),
    .init(
      ["defaults.fact_caching"], ["ANSIBLE_CACHE_PLUGIN"], "does not read cached facts",
      unless: { $0 == ["memory"] }),
  ]

  /// The options of the vars plugin `community.sops.sops` (plugins/vars/sops.py, plugins/doc_fragments/sops.py).
  private static let sops: [UnsupportedSetting] = [
    .init(
      ["community.sops.valid_extensions"], ["ANSIBLE_VARS_SOPS_PLUGIN_VALID_EXTENSIONS"],
      "decrypts the files that end in .sops.yaml, .sops.yml or .sops.json",
      unless: { Set($0) == Set(EncryptedVariables.extensions) }),
    .init(
      ["community.sops.vars_stage"], ["ANSIBLE_VARS_SOPS_PLUGIN_STAGE"],
      "reads variable files with the default precedence", unless: { $0 == ["task"] }),
    .init(
      [], ["SOPS_ANSIBLE_AWX_DISABLE_VARS_PLUGIN_TEMPORARILY"], "always reads SOPS files",
      unless: { !isTrue($0) }),
    .init(
      ["community.sops.handle_unencrypted_files"],
      ["ANSIBLE_VARS_SOPS_PLUGIN_HANDLE_UNENCRYPTED_FILES"],
      "treats an unencrypted file with the name of a SOPS file as an error",
      unless: { $0 == ["error"] }),
    .init(
      ["age_keyfile", "age_ssh_private_keyfile", "keyservice"].map { "community.sops.\($0)" },
      ["AGE_KEY", "AGE_KEYFILE", "AGE_SSH_PRIVATE_KEYFILE", "KEYSERVICE"].map {
        "ANSIBLE_SOPS_\($0)"
      },
      "uses secrets.identity in cluster.yaml, and the keys that sops finds by default"),
    // Do not warn about the AWS secret key, because the warning would print the line containing the key.
    .init(
      ["community.sops.aws_profile", "community.sops.aws_access_key_id"],
      ["ANSIBLE_SOPS_AWS_PROFILE", "ANSIBLE_SOPS_AWS_ACCESS_KEY_ID"],
      "decrypts only with age and PGP keys"),
  ]

  private static let templates: [UnsupportedSetting] = [
    .init(
      ["defaults.ansible_managed"], [], "renders ansible_managed as \"Ansible managed\"",
      unless: { $0 == ["ansible managed"] }),
    .init(
      ["defaults.error_on_undefined_vars"], ["ANSIBLE_ERROR_ON_UNDEFINED_VARS"],
      "treats an undefined variable as an error", unless: { isTrue($0) }),
    .init(
      ["defaults.jinja2_extensions"], ["ANSIBLE_JINJA2_EXTENSIONS"], "loads no Jinja2 extension"),
    .init(
      ["defaults.jinja2_native"], ["ANSIBLE_JINJA2_NATIVE"],
      "keeps the type of an expression's value", unless: { isTrue($0) }),
    .init(
      ["defaults.null_representation"], ["ANSIBLE_NULL_REPRESENTATION"],
      "renders null as Ansible does by default"),
    .init(
      ["jinja2.dont_type_filters"], ["ANSIBLE_STRING_TYPE_FILTERS"],
      "does not convert the results of filters"),
  ]

  private static let tasks: [UnsupportedSetting] = [
    .init(["tags.run"], ["ANSIBLE_RUN_TAGS"], "selects tasks only with --tags"),
    .init(["tags.skip"], ["ANSIBLE_SKIP_TAGS"], "skips tasks only with --skip-tags"),
    .init(
      ["defaults.any_errors_fatal"], ["ANSIBLE_ANY_ERRORS_FATAL"],
      "stops only the steps that depend on a failed step", unless: { !isTrue($0) }),
    .init(
      ["defaults.no_log"], ["ANSIBLE_NO_LOG"], "shows values that are not secrets in plans",
      unless: { !isTrue($0) }),
  ]

  private static let connections: [UnsupportedSetting] = [
    .init(
      ["defaults.transport"], ["ANSIBLE_TRANSPORT"], "connects over SSH",
      unless: { $0 == ["ssh"] || $0 == ["smart"] }),
    .init(
      ["ssh_connection.ssh_executable"], ["ANSIBLE_SSH_EXECUTABLE"],
      "uses libssh2, or ssh from PATH", unless: { $0 == ["ssh"] }),
    .init(
      ["ssh_connection.pkcs11_provider"], ["ANSIBLE_PKCS11_PROVIDER"],
      "uses key files and ssh-agent"),
    .init(
      [], ["ANSIBLE_PRIVATE_KEY", "ANSIBLE_PRIVATE_KEY_PASSPHRASE"], "uses key files and ssh-agent"),
    .init(
      ["defaults.ask_pass"], ["ANSIBLE_ASK_PASS"],
      "prompts for the login password only with --ask-pass", unless: { !isTrue($0) }),
    .init(
      ["defaults.connection_password_file"], ["ANSIBLE_CONNECTION_PASSWORD_FILE"],
      "takes the login password from ansible_password or --ask-pass"),
    .init(
      ["privilege_escalation.become_ask_pass"], ["ANSIBLE_BECOME_ASK_PASS"],
      "prompts for the sudo password only with --ask-become-pass", unless: { !isTrue($0) }),
    .init(
      ["defaults.become_password_file", "sudo_become_plugin.password"],
      ["ANSIBLE_BECOME_PASSWORD_FILE", "ANSIBLE_SUDO_PASS"],
      "takes the sudo password from ansible_become_password or --ask-become-pass"),
    .init(
      ["privilege_escalation.become_exe", "sudo_become_plugin.executable"],
      ["ANSIBLE_BECOME_EXE", "ANSIBLE_SUDO_EXE"], "runs sudo or doas from PATH",
      unless: { $0 == ["sudo"] || $0 == ["/usr/bin/sudo"] }),
    .init(
      [
        "privilege_escalation.become_flags", "sudo_become_plugin.flags", "sudo_become_plugin.chdir",
      ],
      ["ANSIBLE_BECOME_FLAGS", "ANSIBLE_SUDO_FLAGS", "ANSIBLE_SUDO_CHDIR"],
      "runs sudo or doas with its own options", unless: { $0 == ["-h -s -n"] }),
    .init(
      ["sudo_become_plugin.user"], ["ANSIBLE_SUDO_USER"], "uses become_user",
      unless: { $0 == ["root"] }),
  ]

  /// Returns a warning for the setting, or nil if helix-infra's behavior already matches the value.
  func warning(name: String, value: Located<String>) -> Diagnostic? {
    let words = value.value.split(separator: ",").map {
      $0.trimmingWhitespace.lowercased().replacing("ansible.builtin.", with: "")
    }
    guard !words.isEmpty, !isSatisfied(words) else { return nil }
    return Diagnostic(
      "the Ansible setting \(name) applies only to plays that ansible-playbook runs",
      reason: "helix-infra \(behavior)",
      remedy: "check that the plan is correct without it, or remove it from \(value.location.file)",
      // Omit the location for a password, because the diagnostic would print the source line.
      at: name == "password" ? nil : Diagnostic.Place.source(value.location), severity: .warning)
  }
}

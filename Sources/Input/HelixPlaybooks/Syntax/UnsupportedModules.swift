import HelixModel

/// Well-known Ansible modules without native support, grouped by the reason they are unsupported.
enum UnsupportedModules {
  /// Modules that run an action instead of declaring a state.
  private static let actionModules: Set<String> = [
    "add_host", "assert", "find", "gather_facts", "getent", "mount_facts", "package_facts",
    "service_facts", "set_stats", "validate_argument_spec", "async_status", "command", "debug",
    "expect", "fail", "fetch",
    "group_by", "include_vars", "meta", "pause", "ping", "raw", "reboot", "script", "set_fact",
    "setup", "shell", "slurp", "stat", "uri", "wait_for", "wait_for_connection",
  ]

  /// Modules that import or include other tasks.
  private static let importModules: Set<String> = [
    "import_role", "import_tasks", "include_role", "include_tasks",
  ]

  /// Declarative modules that have no resource type yet.
  private static let declarativeModules: Set<String> = [
    "apt_key", "apt_repository", "dnf5", "dpkg_selections", "sysvinit", "assemble",
    "authorized_key", "blockinfile", "cron",
    "deb822_repository", "debconf", "dnf", "docker_container", "firewalld", "get_url", "git",
    "group", "helm", "ini_file", "iptables", "k8s", "known_hosts", "lineinfile", "locale_gen",
    "lvol", "package", "pip", "replace", "rpm_key", "seboolean", "selinux", "subversion",
    "synchronize", "tempfile", "ufw", "unarchive", "user", "yum", "yum_repository",
  ]

  /// Returns the unqualified name of a listed module, or nil for any other module.
  static func shortName(of name: String) -> String? {
    let short = name.split(separator: ".").last.map(String.init) ?? name
    let isKnown =
      actionModules.contains(short) || importModules.contains(short)
      || declarativeModules.contains(short)
    return isKnown ? short : nil
  }

  static func reason(for name: String) -> String {
    if importModules.contains(name) { return "a native play must list its tasks inline" }
    if declarativeModules.contains(name) {
      return "helix-infra does not implement it yet, so a plan cannot show its changes"
    }
    return "it runs an action instead of declaring a state, so a plan cannot show its changes"
  }

  static func remedy(for name: String) -> Remedy {
    switch name {
    case "package", "dnf", "yum": "use ansible.builtin.apt"
    case "lineinfile", "blockinfile", "replace", "ini_file", "get_url":
      "manage the whole file with ansible.builtin.copy or ansible.builtin.template"
    case _ where importModules.contains(name): "move the tasks into this play"
    default: "use a declarative module, or run the play with ansible-playbook"
    }
  }
}

/// The arguments that Ansible accepts but native plays do not support, by unqualified module name.
enum UnsupportedArguments {
  private static let commonFileArguments: Set<String> = [
    "attr", "attributes", "backup", "follow", "selevel", "serole", "setype", "seuser",
    "unsafe_writes",
  ]

  private static let names: [String: Set<String>] = [
    "apt": [
      "allow-unauthenticated", "allow_change_held_packages", "allow_unauthenticated",
      "auto_install_module_deps", "autoclean", "autoremove", "clean", "deb", "default-release",
      "default_release", "dpkg_options", "fail_on_autoremove", "force", "force_apt_get",
      "lock_timeout", "only_upgrade", "policy_rc_d", "update_cache_retries",
      "update_cache_retry_max_delay", "upgrade",
    ],
    "copy": commonFileArguments.union(["checksum", "decrypt", "local_follow", "remote_src"]),
    "file": commonFileArguments.union([
      "access_time", "access_time_format", "force", "modification_time",
      "modification_time_format",
    ]),
    "hostname": ["use"],
    "modprobe": ["params"],
    "mount": ["backup", "boot", "dump", "fstab", "opts", "opts_no_log", "passno"],
    "service": ["args", "arguments", "pattern", "runlevel", "sleep", "use"],
    "sysctl": ["ignoreerrors"],
    "systemd_service": ["daemon-reexec", "daemon_reexec", "force", "no_block", "scope"],
    "template": commonFileArguments.union([
      "block_end_string", "block_start_string", "comment_end_string", "comment_start_string",
      "lstrip_blocks", "newline_sequence", "output_encoding", "trim_blocks",
      "variable_end_string", "variable_start_string",
    ]),
    "timezone": ["hwclock", "rtc"],
  ]

  /// Unsupported values, by module and argument.
  private static let values: [String: [String: Set<String>]] = [
    "apt": ["state": ["build-dep", "fixed"]],
    "file": ["state": ["hard", "touch"]],
    "modprobe": ["persistent": ["absent"], "state": ["absent"]],
    "mount": [
      "state": ["absent_from_fstab", "ephemeral", "mounted", "present", "remounted", "unmounted"]
    ],
  ]

  /// Returns whether an argument is optional in Ansible but required in native plays.
  static func isOptionalInAnsible(_ argument: String, _ module: String) -> Bool {
    unqualifiedName(module) == "mount" && argument == "fstype"
  }

  private static func unqualifiedName(_ module: String) -> String {
    let short = module.split(separator: ".").last.map(String.init) ?? module
    return short == "systemd" ? "systemd_service" : short
  }

  /// Returns whether an argument is valid only in Ansible.
  static func isAnsibleOnly(_ argument: String, _ module: String) -> Bool {
    names[unqualifiedName(module)]?.contains(argument) == true
  }

  /// Returns whether an argument's value is supported only by Ansible.
  ///
  /// Every `fstype` value is assumed to be valid in Ansible, because there are too many to list.
  static func isAnsibleOnly(_ value: String, in argument: String, of module: String) -> Bool {
    values[unqualifiedName(module)]?[argument]?.contains(value) == true || argument == "fstype"
  }
}

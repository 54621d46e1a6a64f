/// The parameters that a module accepts in a playbook; `Catalogue` passes these specs to HelixPlaybooks.
package struct ModuleSpec: Sendable, Hashable {
  package enum ParameterType: Sendable, Hashable {
    case text
    /// Text, or a list or mapping that is written as JSON.
    case textOrJSON
    /// Text, or a Boolean that the module converts itself.
    case textOrBool
    /// A path on the host.
    case path
    case bool
    case integer
    /// A file mode: `"0644"`, `0644`, or symbolic.
    case mode
    case list
    case mapping
    case any
    /// A file next to the playbook, optionally rendered as a template.
    ///
    /// Resource types receive the content instead of the path: text in `content`, and binary data in `TaskCall.bytes`.
    case sourceFile(rendered: Bool)
  }

  package struct Parameter: Sendable, Hashable {
    package var name: String
    package var aliases: [String]
    package var type: ParameterType
    package var isRequired: Bool
    /// The allowed values; empty allows any value.
    package var choices: [String]
    /// Whether the value may contain secrets.
    ///
    /// Secrets are allowed only in values that are written to the host's disk.
    package var mayHoldSecrets: Bool

    package init(
      _ name: String, _ type: ParameterType = .text, required: Bool = false,
      aliases: [String] = [], choices: [String] = [], mayHoldSecrets: Bool = false
    ) {
      self.name = name
      self.type = type
      self.isRequired = required
      self.aliases = aliases
      self.choices = choices
      self.mayHoldSecrets = mayHoldSecrets
    }
  }

  /// The fully qualified name (`ansible.builtin.copy`), followed by the short names.
  package var names: [String]
  package var parameters: [Parameter]
  /// The note that docs/reference/playbooks.md shows next to the parameters.
  package var remark: String

  package init(names: [String], parameters: [Parameter], remark: String = "") {
    self.names = names
    self.parameters = parameters
    self.remark = remark
  }
}

/// Every module and role that helix-infra knows.
package struct ModuleCatalogue: Sendable {
  package var modules: [ModuleSpec]
  package var roles: [RoleSpec]

  package init(modules: [ModuleSpec], roles: [RoleSpec]) {
    self.modules = modules
    self.roles = roles
  }

  /// Returns the module with the given fully qualified or short name.
  package func module(_ name: String) -> ModuleSpec? {
    modules.first { $0.names.contains(name) }
  }

  package func role(_ name: String) -> RoleSpec? { roles.first { $0.name == name } }
}

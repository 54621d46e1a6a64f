internal import HelixInventory
internal import HelixModel
internal import HelixTemplates

/// The `become` and `become_user` keywords of a play or task.
struct BecomeKeywords {
  var become: Bool?
  /// Whether `become_user` is set.
  ///
  /// The value is not stored, because native plays support only `root`.
  var hasBecomeUser: Bool

  /// Returns the task's keywords, inheriting unset values from the play.
  func inheriting(_ play: BecomeKeywords) -> BecomeKeywords {
    BecomeKeywords(
      become: become ?? play.become, hasBecomeUser: hasBecomeUser || play.hasBecomeUser)
  }

  /// Returns the user that Ansible would run a task as.
  ///
  /// Variables override keywords, which override ansible.cfg and the environment (Ansible's "Controlling how Ansible
  /// behaves: precedence rules"). The host's `connection` already reflects the inventory, `-e` and ansible.cfg.
  func user(in scope: TaskScope, _ renderer: Renderer) throws(Diagnostic) -> Become {
    guard try isEnabled(in: scope, renderer) else {
      return scope.host.host.connection.user == "root" ? .root : .never
    }
    let name = "ansible_become_user"
    if let node = try scope.playbookVariable(name, renderer) {
      guard let user = node.text, !user.isEmpty else {
        throw KeywordReader.wrongTypeError(of: name, node, wanted: "a user name").delegated()
      }
      return user == "root" ? .root : .user(user)
    }
    return hasBecomeUser && !scope.hostDefines(name)
      ? .root : scope.host.host.connection.becomeMethod.user
  }

  private func isEnabled(in scope: TaskScope, _ renderer: Renderer) throws(Diagnostic) -> Bool {
    let name = "ansible_become"
    if let node = try scope.playbookVariable(name, renderer) {
      guard let flag = ArgumentCoercion.boolean(node.value) else {
        throw KeywordReader.wrongTypeError(of: name, node, wanted: "true or false").delegated()
      }
      return flag
    }
    let configured = scope.host.host.connection.become != .never
    return scope.hostDefines(name) ? configured : become ?? configured
  }
}

extension TaskScope {
  /// Renders a variable defined by the task or its play; returns nil if the variable is undefined or `-e` sets it.
  fileprivate func playbookVariable(
    _ name: String, _ renderer: Renderer
  ) throws(Diagnostic) -> YAMLNode? {
    guard host.extraVariable(name) == nil, variables[name] != nil || play.playVariable(name) != nil,
      case .unrendered(let node)? = member(name)
    else { return nil }
    return try renderer.render(node, in: self)
  }

  /// Whether the inventory or `-e` defines a variable.
  fileprivate func hostDefines(_ name: String) -> Bool {
    host.extraVariable(name) != nil || host.host.variables[name] != nil
  }
}

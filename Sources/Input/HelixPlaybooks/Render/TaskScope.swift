internal import HelixInventory
internal import HelixModel
import HelixSpec
internal import HelixTemplates

/// The host-independent variables of a play.
final class PlayScope: VariableScope {
  /// The reserved names of Ansible's magic variables.
  static let magicVariableNames: Set<String> = ["omit", "playbook_dir"]

  let identity = "play"
  let folder: String
  private let extraVariables: Mapping
  /// The variable layers, highest precedence first.
  private let layers: [Mapping]

  init(folder: String, extraVariables: Mapping, layers: [Mapping]) {
    self.folder = folder
    self.extraVariables = extraVariables
    self.layers = layers
  }

  func member(_ name: String) -> Member? {
    magicVariable(name) ?? extraVariables[name].map(Member.unrendered) ?? playVariable(name)
  }

  var memberNames: [String] {
    Set(layers.flatMap(\.keys) + extraVariables.keys).union(Self.magicVariableNames).sorted()
  }

  var undecryptedFile: String? {
    ([extraVariables] + layers).lazy.compactMap(\.undecryptedFile).first
  }

  func magicVariable(_ name: String) -> Member? {
    switch name {
    case "playbook_dir": .value(.text(folder.isEmpty ? "." : folder))
    case "omit": .value(.text(TaskScope.omitPlaceholder))
    default: nil
    }
  }

  /// Looks up a variable that the play defines.
  func playVariable(_ name: String) -> Member? {
    for layer in layers {
      if let node = layer[name] { return .unrendered(node) }
    }
    return nil
  }
}

/// The variables of one task on one host, with Ansible's precedence.
struct TaskScope: VariableScope {
  /// The sentinel value of `omit`.
  static let omitPlaceholder = "\u{0}omit this argument\u{0}"

  let host: HostScope
  let play: PlayScope
  let variables: Mapping
  var loopVariable: (name: String, value: Value)?
  /// Whether the result is used for every host; names that can differ between hosts are then errors.
  var isForAllHosts = false
  /// Whether the scope renders a template file, where `ansible_managed` is also defined.
  private var isTemplateFile = false

  init(host: HostScope, play: PlayScope, variables: Mapping) {
    self.host = host
    self.play = play
    self.variables = variables
  }

  /// A copy of the scope for rendering template files.
  var forTemplateFiles: TaskScope {
    var scope = self
    scope.isTemplateFile = true
    return scope
  }

  /// The identifier of this scope.
  ///
  /// It must differ from the identifier of the host's `hostvars` scope, which has no play or task variables.
  var identity: String { "task on \(host.identity)" }

  var sharedNames: Set<String> { loopVariable == nil ? ["groups"] : [] }

  func member(_ name: String) -> Member? {
    if let loopVariable, loopVariable.name == name { return .value(loopVariable.value) }
    if isForAllHosts, !isSameOnAllHosts(name) { return .unavailable }
    if let magic = host.magicVariable(name) ?? play.magicVariable(name) ?? host.extraVariable(name)
    {
      return magic
    }
    if let node = variables[name] { return .unrendered(node) }
    if let member = play.playVariable(name) ?? host.inventoryVariable(name) { return member }
    return isTemplateFile && name == "ansible_managed" ? .value(.text("Ansible managed")) : nil
  }

  private func isSameOnAllHosts(_ name: String) -> Bool {
    guard host.magicVariable(name) == nil else { return name == "groups" }
    return variables[name] != nil || play.member(name) != nil
  }

  var undecryptedFile: String? { play.undecryptedFile ?? host.undecryptedFile }

  var memberNames: [String] {
    let own = variables.keys + (loopVariable.map { [$0.name] } ?? [])
    return Set(own).union(host.memberNames).union(play.memberNames).sorted()
  }
}

/// The variable scopes of all hosts in an inventory.
struct InventoryScope {
  let hosts: [HostName: HostScope]
  let extraVariables: Mapping

  init(_ inventory: Inventory, extraVariables: Mapping) {
    self.extraVariables = extraVariables
    let shared = SharedVariables(inventory, extraVariables: extraVariables)
    var hosts: [HostName: HostScope] = [:]
    for host in inventory.hosts { hosts[host.name] = HostScope(host, shared) }
    if hosts[.controller] == nil {
      hosts[.controller] = HostScope(shared.localhost, shared)
    }
    self.hosts = hosts
  }
}

internal import HelixModel

/// Parses Ansible's YAML inventory format: groups with `hosts`, `children` and `vars`.
///
/// Unknown keys are errors, although Ansible only warns: a misspelt `hosts` key would leave the group empty.
struct YAMLInventory {
  private static let sections = ["children", "hosts", "vars"]

  private(set) var draft: InventoryDraft

  /// Creates a parser that extends `draft`, the inventory parsed from earlier files.
  init(_ draft: InventoryDraft) { self.draft = draft }

  mutating func read(_ document: YAMLNode) {
    guard let top = document.mapping else {
      draft.problems.append(
        typeMismatchError(
          document, what: "an inventory", expected: "a mapping of groups", example: "all:"))
      return
    }
    for entry in top.entries { readGroup(entry) }
  }

  private mutating func readGroup(_ entry: Mapping.Entry) {
    draft.addGroup(entry.key, at: entry.keyLocation)
    switch entry.value.value {
    case .null: break
    case .mapping(let body): readBody(body, of: entry.key)
    default:
      draft.problems.append(
        typeMismatchError(
          entry.value, what: "the group \"\(entry.key)\"",
          expected: "a mapping with hosts, children or vars", example: "hosts:"))
    }
  }

  private mutating func readBody(_ body: Mapping, of group: String) {
    for section in body.entries {
      switch section.key {
      case "vars": readVariables(section, of: group)
      case "children": readChildren(section, of: group)
      case "hosts": readHosts(section, of: group)
      default:
        draft.problems.append(
          Diagnostic(
            "unknown key \"\(section.key)\" in a group",
            reason: "Ansible ignores it and everything under it",
            remedy: correction(of: section.key, among: Self.sections)
              ?? "put hosts under \"hosts:\" and groups under \"children:\"",
            at: section.keyLocation))
      }
    }
  }

  private mutating func readVariables(_ section: Mapping.Entry, of group: String) {
    guard let variables = entries(of: section, what: "vars") else { return }
    draft.setVariables(variables, ofGroup: group)
  }

  private mutating func readChildren(_ section: Mapping.Entry, of group: String) {
    guard let children = entries(of: section, what: "children") else { return }
    for child in children.entries {
      readGroup(child)
      draft.addChild(child.key, to: group, at: child.keyLocation)
    }
  }

  private mutating func readHosts(_ section: Mapping.Entry, of group: String) {
    guard let hosts = entries(of: section, what: "hosts") else { return }
    for host in hosts.entries {
      do throws(Diagnostic) {
        try readHost(host, of: group)
      } catch {
        draft.problems.append(error)
      }
    }
  }

  private mutating func readHost(_ entry: Mapping.Entry, of group: String) throws(Diagnostic) {
    var hosts = try draft.expand(Located(entry.key, at: entry.keyLocation))
    switch entry.value.value {
    case .null: break
    case .mapping(let mapping): hosts.variables = hosts.variables.merging(mapping)
    default:
      throw typeMismatchError(
        entry.value, what: "the host \"\(entry.key)\"", expected: "a mapping of variables",
        example: Self.exampleVariable(in: entry.value.scalarText ?? "192.168.1.10"))
    }
    for name in hosts.names {
      draft.addHost(name, to: group, at: entry.keyLocation)
      draft.setVariables(hosts.variables, ofHost: name)
    }
  }

  /// Converts an INI-style `name=value` or a bare address to a YAML example.
  private static func exampleVariable(in text: String) -> String {
    let word = text.prefix { !$0.isWhitespace }
    guard let sign = word.firstIndex(of: "=") else { return "ansible_host: \(text)" }
    return "\(word[..<sign]): \(word[word.index(after: sign)...])"
  }

  /// Returns a section's entries.
  ///
  /// As in Ansible, a plain string is treated as a mapping with that string as its only key.
  private mutating func entries(of section: Mapping.Entry, what: String) -> Mapping? {
    let node = section.value
    switch node.value {
    case .null: return nil
    case .mapping(let mapping): return mapping
    case .text(let word) where what != "vars":
      let nothing = YAMLNode(.null, at: node.location)
      return Mapping([.init(key: word, keyLocation: node.location, value: nothing)])
    default:
      let first = node.list?.first?.scalarText ?? "name"
      draft.problems.append(
        typeMismatchError(
          node, what: "\"\(what)\"",
          expected: what == "vars" ? "a mapping of variables" : "a mapping of names",
          example: what == "vars" ? "name: value" : "\(first):"))
      return nil
    }
  }

  private func typeMismatchError(
    _ node: YAMLNode, what: String, expected: String, example: String
  ) -> Diagnostic {
    Diagnostic(
      "\(what) must be \(expected), not \(node.value.typeName)",
      remedy: "use indented lines such as \"\(example)\"", at: node.location)
  }
}

extension HostName {
  /// The fix for a name with spaces, which YAML makes from consecutive lines that have no colon.
  var missingColonsRemedy: Remedy? {
    let names = rawValue.split(whereSeparator: \.isWhitespace)
    guard names.count > 1, !rawValue.contains("=") else { return nil }
    return "if these are several hosts, end each line with a colon, as in \"\(names[0]):\";"
      + " otherwise correct the name, and set the host's address in ansible_host"
  }
}

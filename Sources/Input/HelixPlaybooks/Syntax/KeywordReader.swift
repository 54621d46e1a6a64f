internal import HelixInventory
internal import HelixModel
internal import HelixTemplates

/// Reads the keys that plays, roles and tasks share.
struct KeywordReader {
  let mapping: Mapping
  let context: PlaybookContext

  private var problems: ProblemCollector { context.problems }

  /// Parses `become` as a literal boolean; `become_user` must be root and `become_method` must be sudo.
  func become() -> BecomeKeywords {
    require("become_user", toBe: "root")
    require("become_method", toBe: "sudo")
    return BecomeKeywords(become: boolean("become"), hasBecomeUser: mapping["become_user"] != nil)
  }

  /// Parses a key as a boolean, accepting Ansible's spellings.
  func boolean(_ key: String) -> Bool? {
    guard let node = mapping[key], node.value != .null else { return nil }
    if let flag = ArgumentCoercion.boolean(node.value) { return flag }
    problems.add(
      Diagnostic(
        "\"\(key)\" must be true or false", reason: "the value is \(node.value.typeName)",
        remedy: "set it to true or false", at: node.location))
    return nil
  }

  private func require(_ key: String, toBe only: String) {
    guard let node = mapping[key], node.text != only else { return }
    problems.add(
      Diagnostic(
        "\"\(key)\" supports only the value \"\(only)\"",
        remedy: "set it to \(only), or remove the key", at: node.location
      ).delegated())
  }

  /// Parses `tags`, which is a list or a comma-separated string.
  func tags() -> Set<String> {
    guard let node = mapping["tags"], node.value != .null else { return [] }
    var tags: Set<String> = []
    for element in node.list ?? [node] {
      guard let text = text(of: element), !TemplatedNode.mayBeTemplate(text) else {
        problems.add(
          Diagnostic(
            "a tag must be a literal string",
            reason: "the value is \(Self.typeDescription(for: element))",
            remedy: "use the tag's name", at: element.location))
        continue
      }
      tags.formUnion(ArgumentCoercion.splitAtCommas(text))
    }
    return tags
  }

  /// Returns a string or number as text, since Ansible also treats a tag such as `1.29` as a string.
  private func text(of node: YAMLNode) -> String? {
    switch node.value {
    case .text(let text): text
    case .integer, .number: node.sourceText ?? node.value.templateText
    default: nil
    }
  }

  private static func typeDescription(for node: YAMLNode) -> String {
    node.text == nil ? node.value.typeName : "a template"
  }

  /// Parses `vars`, validating its templates without rendering them.
  func variables() -> Mapping {
    guard let node = mapping["vars"], node.value != .null else { return Mapping() }
    guard let variables = node.mapping else {
      problems.add(Self.wrongTypeError(of: "vars", node, wanted: "a mapping of names to values"))
      return Mapping()
    }
    for entry in variables.entries {
      if !Self.isValidVariableName(entry.key) { problems.add(Self.invalidNameError(entry)) }
      if Self.isReserved(entry.key) { problems.add(Self.reservedNameError(entry)) }
      _ = context.template(entry.value)
    }
    return variables
  }

  /// Parses `name`, which can be a template.
  func name() -> TemplatedNode? {
    guard let node = mapping["name"], node.value != .null else { return nil }
    guard node.list == nil, node.mapping == nil else {
      problems.add(Self.wrongTypeError(of: "name", node, wanted: "text"))
      return nil
    }
    return context.template(node)
  }

  /// Returns the elements of a list, or an empty list if the key is absent.
  func list(_ key: String) -> [YAMLNode] {
    guard let node = mapping[key], node.value != .null else { return [] }
    if let list = node.list { return list }
    problems.add(Self.wrongTypeError(of: key, node, wanted: "a list"))
    return []
  }

  static func wrongTypeError(of key: String, _ node: YAMLNode, wanted: String) -> Diagnostic {
    Diagnostic(
      "\"\(key)\" must be \(wanted)", reason: "the value is \(node.value.typeName)",
      remedy: "set it to \(wanted)", at: node.location
    ).delegated(node.value.secrets.contains(where: \.isVaulted) ? .always : .never)
  }

  private static func isValidVariableName(_ name: String) -> Bool {
    guard let first = name.unicodeScalars.first else { return false }
    return (first == "_" || first.properties.isXIDStart)
      && name.unicodeScalars.allSatisfy(\.properties.isXIDContinue)
  }

  private static func isReserved(_ name: String) -> Bool {
    HostScope.magicVariableNames.contains(name) || PlayScope.magicVariableNames.contains(name)
  }

  private static func reservedNameError(_ entry: Mapping.Entry) -> Diagnostic {
    Diagnostic(
      "\"\(entry.key)\" is reserved for an Ansible magic variable",
      reason: "overriding magic variables is not supported, although Ansible allows it for some",
      remedy: "rename the variable", at: entry.keyLocation)
  }

  private static func invalidNameError(_ entry: Mapping.Entry) -> Diagnostic {
    Diagnostic(
      "invalid variable name \"\(entry.key)\"",
      reason: "templates can refer only to names that consist of letters, digits and underscores",
      remedy: "rename the variable", at: entry.keyLocation)
  }
}

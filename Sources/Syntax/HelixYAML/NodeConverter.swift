internal import HelixModel

/// Converts a syntax tree to values with source locations, collecting all errors.
struct NodeConverter {
  /// The program whose rules apply to scalars, tags, keys and merges.
  enum Dialect: Equatable {
    case ansible, ansibleKeepingTimes
    case kubectl(YAMLReader.ManifestSource)
  }

  private let tree: TextTree
  private let scalarDecoder: YAMLScalar
  private let dialect: Dialect
  private let locations: [SourceLocation]
  /// The approximate number of bytes that aliases may still add; nested aliases can expand a small file to gigabytes.
  private var expansionBudget: Int
  private var aliasDepth: Int = 0
  /// The scalars that aliases refer to, by index, so that a large one is converted once.
  private var repeatedScalars: [Int: YAMLNode] = [:]
  /// The nesting depth of the current node, including levels added by aliases.
  private var depth = 0
  private var exceedsLimit = false
  private(set) var problems: [Diagnostic] = []
  private(set) var warnings: [Diagnostic] = []

  private var isManifest: Bool { if case .kubectl = dialect { true } else { false } }

  init(
    _ tree: TextTree, text: [UInt8], bytes: [UInt8], file: String, dialect: Dialect,
    isJSON: Bool = false
  ) {
    self.tree = tree
    self.dialect = dialect
    scalarDecoder = YAMLScalar(text: text, isJSON: isJSON)
    expansionBudget = min(256 << 20, 16 << 20 + 100 * bytes.count)
    var cursor = LocationCursor(file: file, bytes: bytes)
    locations = tree.nodes.indices.map { index in
      let place = cursor.location(of: Self.startOffset(of: index, in: tree))
      return SourceLocation(
        file: file, line: place.line, column: place.column,
        length: Self.length(of: index, in: tree, text))
    }
  }

  /// Returns a node's start offset, including its tag and anchor.
  static func startOffset(of index: Int, in tree: TextTree) -> Int {
    guard let extras = tree.extras[index] else { return tree.nodes[index].start }
    return min(
      extras.tag?.lowerBound ?? .max, extras.anchorRange?.lowerBound ?? .max,
      tree.nodes[index].start)
  }

  /// Returns the number of characters to underline on a node's first line.
  private static func length(of index: Int, in tree: TextTree, _ text: [UInt8]) -> Int {
    let node = tree.nodes[index]
    let isQuoted = node.style == .single || node.style == .double
    guard node.kind == .scalar, isQuoted || node.style == .plain,
      node.start == startOffset(of: index, in: tree)
    else { return 1 }
    let line = text[node.start..<node.end].prefix { $0 != 0x0A && $0 != 0x0D }
    guard isQuoted || line.endIndex == node.end else { return 1 }
    return max(1, line.count { $0 & 0xC0 != 0x80 })
  }

  /// Converts the syntax node at an index.
  mutating func convert(_ index: Int) -> YAMLNode {
    let place = locations[index]
    let kind = tree.nodes[index].kind
    if aliasDepth > 0 {
      expansionBudget -=
        64 + (kind == .scalar ? tree.nodes[index].end - tree.nodes[index].start : 0)
    }
    let levels = kind == .list || kind == .map ? 1 : 0
    depth += levels
    defer { depth -= levels }
    if !exceedsLimit, expansionBudget < 0 { reportExpansionLimit(at: place) }
    if !exceedsLimit, depth > TextLimit.maxDepth { reportDepthLimit(at: place) }
    guard !exceedsLimit else { return YAMLNode(.null, at: place) }
    let tag = tree.extras[index]?.expandedTag ?? ""
    switch kind {
    case .alias:
      aliasDepth += 1
      defer { aliasDepth -= 1 }
      return tree.extras[index]?.target.map { convert($0) } ?? YAMLNode(.null, at: place)
    case .scalar:
      if let known = repeatedScalars[index] { return known }
      let node: YAMLNode =
        isManifest ? convertManifestScalar(index) : convert(scalar: index, tag, at: place)
      if aliasDepth > 0 { repeatedScalars[index] = node }
      return node
    case .list:
      if !["", "!", "tag:yaml.org,2002:seq"].contains(tag) { reportUnknown(tag, at: place) }
      return YAMLNode(.list(children(of: index).map { convert($0) }), at: place)
    case .map:
      if !["", "!", "tag:yaml.org,2002:map"].contains(tag) { reportUnknown(tag, at: place) }
      let mapping = convert(map: index)
      return ansibleTaggedValue(mapping, at: place) ?? YAMLNode(.mapping(mapping), at: place)
    }
  }

  /// Decodes the single-key mappings that represent `!vault` and `!unsafe` in Ansible's JSON.
  private func ansibleTaggedValue(_ mapping: Mapping, at place: SourceLocation) -> YAMLNode? {
    guard !isManifest, mapping.entries.count == 1, let text = mapping.entries[0].value.text else {
      return nil
    }
    switch mapping.entries[0].key {
    case "__ansible_vault": return vaultSecretNode(text, at: place)
    case "__ansible_unsafe": return literalStringNode(text, at: place)
    default: return nil
    }
  }

  private func children(of index: Int) -> [Int] {
    var children: [Int] = []
    var child = index + 1
    while child < tree.nodes[index].next {
      children.append(child)
      child = tree.nodes[child].next
    }
    return children
  }

  private mutating func reportDepthLimit(at place: SourceLocation) {
    exceedsLimit = true
    problems.append(
      Diagnostic(
        TextLimit.tooDeepMessage, reason: "an alias adds the levels of the value that it refers to",
        remedy: "nest fewer aliases", at: place))
  }

  private mutating func reportExpansionLimit(at place: SourceLocation) {
    exceedsLimit = true
    problems.append(
      Diagnostic(
        "this file expands to too many values",
        reason: "each alias repeats the values that it refers to",
        remedy: "use fewer aliases, or split the file", at: place))
  }
}

// MARK: - Mappings

extension NodeConverter {
  private mutating func convert(map index: Int) -> Mapping {
    var own = Mapping()
    var merged = Mapping()
    var seen: [ExactText: SourceLocation] = [:]
    let children = children(of: index)
    for position in stride(from: 0, to: children.count, by: 2) {
      guard let key = convertMappingKey(children[position]) else { continue }
      let value = convert(children[position + 1])
      guard !exceedsLimit else { break }
      if key.text == "<<", key.isPlain {
        // In go-yaml v2, merged entries override the entries that precede the `<<` key (decode.go, `mapping`).
        if dialect == .kubectl(.plain) { (merged, own) = (merged.merging(own), Mapping()) }
        merged = merged.merging(resolveMerge(value))
      } else if let first = seen[ExactText(key.text)] {
        problems.append(duplicateKeyError(key.text, at: key.place, first: first))
      } else {
        var entry = Mapping.Entry(key: key.text, keyLocation: key.place, value: value)
        seen[ExactText(key.text)] = key.place
        if dialect == .kubectl(.plain) {
          entry.key = convertManifestKey(children[position], written: key.text)
        } else if key.isPlain, case let plain = PlainScalar.value(of: key.text),
          plain != .text(key.text)
        {
          entry.nonStringKey = plain
        }
        own.set(entry)
      }
    }
    // Merged entries come first, and the mapping's own entries override them.
    return merged.isEmpty ? own : merged.merging(own)
  }

  private mutating func convertMappingKey(
    _ index: Int
  ) -> (text: String, place: SourceLocation, isPlain: Bool)? {
    let target = tree.extras[index]?.target ?? index
    let node = tree.nodes[target]
    guard node.kind == .scalar else {
      problems.append(nonScalarKeyError(node, at: locations[index]))
      return nil
    }
    return (text(of: target), locations[target], node.style == .plain)
  }

  private func text(of index: Int) -> String {
    String(
      decoding: scalarDecoder.value(of: tree.nodes[index], extras: tree.extras[index]),
      as: UTF8.self)
  }

  /// Returns the error for a non-scalar key, which is usually an unquoted template.
  private func nonScalarKeyError(_ node: TextNode, at place: SourceLocation) -> Diagnostic {
    if node.start > 0, scalarDecoder.text[(node.start - 1)...].starts(with: "{{".utf8) {
      return Diagnostic(
        "a value that starts with {{ must be quoted",
        reason: "YAML reads an unquoted { as the beginning of a mapping",
        remedy: "quote the whole value: \"{{ … }}\"",
        at: SourceLocation(
          file: place.file, line: place.line, column: place.column - 1, length: 2))
    }
    return Diagnostic(
      "a key must be a string", reason: "this key is a list or a mapping",
      remedy: "use a string as the key, quoted if necessary", at: place)
  }

  /// Returns the entries of a `<<` merge; in a list of mappings, earlier mappings take precedence.
  private mutating func resolveMerge(_ value: YAMLNode) -> Mapping {
    switch value.value {
    case .mapping(let mapping): return mapping
    case .list(let elements):
      return elements.reversed().reduce(into: Mapping()) { result, element in
        result = result.merging(resolveMerge(element))
      }
    default:
      problems.append(
        Diagnostic(
          "\"<<\" must be a mapping, not \(value.value.typeName)",
          remedy: "use an alias of a mapping, for example <<: *defaults", at: value.location))
      return Mapping()
    }
  }

  private func duplicateKeyError(
    _ key: String, at place: SourceLocation, first: SourceLocation
  ) -> Diagnostic {
    Diagnostic(
      "duplicate key \"\(key)\"",
      reason: "it is already set on line \(first.line)",
      remedy: "remove one of them", at: place)
  }
}

// MARK: - Scalars and tags

extension NodeConverter {
  private mutating func convert(
    scalar index: Int, _ tag: String, at place: SourceLocation
  ) -> YAMLNode {
    let text = text(of: index)
    switch tag {
    case "" where tree.nodes[index].style == .plain: return plainScalarNode(text, at: place)
    // Parsing "!" as a tag would silently drop the negation from "! test -e file".
    case "!" where tree.nodes[index].style == .plain && text.contains(" "):
      reportUnknown(tag, at: place)
    case "", "!", "tag:yaml.org,2002:str": return YAMLNode(.text(text), at: place)
    case "tag:yaml.org,2002:int", "tag:yaml.org,2002:float", "tag:yaml.org,2002:bool",
      "tag:yaml.org,2002:null":
      return plainScalarNode(text, at: place)
    case "!vault", "!vault-encrypted": return vaultSecretNode(text, at: place)
    case "!unsafe": return literalStringNode(text, at: place)
    default: reportUnknown(tag, at: place)
    }
    return YAMLNode(.null, at: place)
  }

  private func plainScalarNode(_ text: String, at place: SourceLocation) -> YAMLNode {
    let value = PlainScalar.value(of: text)
    guard case .text = value else { return YAMLNode(value, at: place, written: text) }
    if scalarDecoder.isJSON, let number = Double(text) {
      return YAMLNode(.number(number), at: place, written: text)
    }
    guard dialect == .ansible, let time = PlainScalar.formattedTimestamp(text) else {
      return YAMLNode(value, at: place)
    }
    return YAMLNode(.text(time), at: place, written: text)
  }

  private func vaultSecretNode(_ text: String, at place: SourceLocation) -> YAMLNode {
    let name = SecretName.vaulted(at: place)
    return YAMLNode(.sensitive("\(secret: name)"), at: place, written: text)
  }

  /// Escapes template syntax so that the text renders literally.
  private func literalStringNode(_ text: String, at place: SourceLocation) -> YAMLNode {
    let isTemplate = ["{{", "{%", "{#"].contains(where: text.contains)
    let opening = isTemplate ? text.replacing("{", with: "{{ '{' }}") : text
    return YAMLNode(.text(opening), at: place, written: isTemplate ? text : nil)
  }

  private mutating func reportUnknown(_ tag: String, at place: SourceLocation) {
    let standard = "tag:yaml.org,2002:"
    let name = tag.hasPrefix(standard) ? "!!" + tag.dropFirst(standard.count) : tag
    // Any other tag may be an unquoted password.
    let isKnown = name.hasPrefix("!!") || ["!", "!secret", "!unsafe", "!vault"].contains(name)
    let shown = isKnown ? name : "!…"
    guard !isManifest else {
      warnings.append(
        Diagnostic(
          "the YAML tag \(shown) is ignored", reason: "kubectl uses the value without the tag",
          remedy: "remove the tag, or quote the value if it should begin with an exclamation mark",
          at: place, severity: .warning))
      return
    }
    problems.append(
      Diagnostic(
        "unknown YAML tag \(shown)",
        reason: "custom tags are not supported in inventories and playbooks",
        remedy: "remove the tag, or quote the value if it should begin with an exclamation mark",
        at: place))
  }
}

// MARK: - Manifests

extension NodeConverter {
  private mutating func convertManifestScalar(_ index: Int) -> YAMLNode {
    let (text, place) = (text(of: index), locations[index])
    var value = resolveManifestValue(index, text)
    if let warning = KubectlScalar.warning(about: value, at: place) { warnings.append(warning) }
    if case .text = value { return YAMLNode(value, at: place) }
    // Convert 1e3 to 1000, as kubectl does. Unlike kubectl, do not convert 1.0 to 1, because that would change the
    // stored digests of existing manifests.
    if case .number(let number) = value, !text.contains("."), number.magnitude < 1e15,
      let integer = Int(exactly: number)
    {
      value = .integer(integer)
    }
    return YAMLNode(value, at: place, written: text)
  }

  private mutating func convertManifestKey(_ index: Int, written: String) -> String {
    let value = resolveManifestValue(tree.extras[index]?.target ?? index, written)
    let key = KubectlScalar.jsonKey(for: value) ?? written
    if key != written, value != .text(key) {
      warnings.append(
        Diagnostic(
          "the key \(written) is applied as \"\(key)\"",
          reason: "kubectl reads the unquoted key as \(value.typeName)",
          remedy: "put the key in quotes", at: locations[index], severity: .warning))
    }
    return key
  }

  private mutating func resolveManifestValue(_ index: Int, _ text: String) -> Value {
    switch tree.extras[index]?.expandedTag ?? "" {
    case "" where tree.nodes[index].style == .plain: return KubectlScalar.value(of: text)
    case "", "tag:yaml.org,2002:str", "tag:yaml.org,2002:timestamp": break
    case "tag:yaml.org,2002:int", "tag:yaml.org,2002:float", "tag:yaml.org,2002:bool",
      "tag:yaml.org,2002:null":
      return KubectlScalar.value(of: text)
    case "tag:yaml.org,2002:binary":
      if let decoded = KubectlScalar.decodeBinary(text) { return .text(decoded) }
      problems.append(
        Diagnostic(
          "this !!binary value is not valid base64", reason: "kubectl decodes it to a string",
          remedy: "use padded base64 without spaces, or remove the tag", at: locations[index]))
    case let tag: reportUnknown(tag, at: locations[index])
    }
    return .text(text)
  }
}

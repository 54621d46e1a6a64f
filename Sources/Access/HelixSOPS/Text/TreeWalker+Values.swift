import HelixModel
import HelixYAML

/// Detects keys, tags and scalars that SOPS cannot represent.
extension TreeWalker {
  private static let coreTagPrefix = "tag:yaml.org,2002:"

  /// Returns a key's text, and throws if the key is a map or list.
  mutating func name(of key: Int) throws(ParseError) -> String {
    var source = key
    if tree.nodes[key].kind == .alias, let target = tree.extras[key]?.target { source = target }
    let node = tree.nodes[source]
    guard node.kind == .scalar else {
      throw ParseError("SOPS does not support a mapping or list as a key", at: node.start)
    }
    let bytes = values.scalar.value(of: node, extras: tree.extras[source])
    if frames[frames.count - 1].alias == nil, format == .yaml {
      checkSupported(key: key, source, bytes)
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  private mutating func checkSupported(key: Int, _ source: Int, _ bytes: [UInt8]) {
    if key != source {
      reportUnsupported(
        "an alias is used as a key", at: key, because: "SOPS writes keys as plain strings")
    }
    let tag = tree.extras[source]?.expandedTag ?? "!"
    if tree.nodes[source].style == .plain, bytes == Array("<<".utf8), tag == "!" {
      reportUnsupported(
        "a merge key cannot be encrypted", at: key,
        because: "SOPS would write it as an ordinary key, and the merge would be lost")
    } else if case .text = values.value(of: source) {
      checkSupported(tagOf: source)
    } else {
      reportUnsupported("a key is not a string", at: key, because: "SOPS supports only string keys")
    }
  }

  /// Reports tags that SOPS drops, and values that do not match their tag.
  mutating func checkSupported(tagOf node: Int) {
    if isOversizedInteger(node) {
      return reportUnsupported(
        "an integer is too large for SOPS", at: node,
        because: "above 9223372036854775807, SOPS converts it to a float and loses precision")
    }
    if format == .json { return checkSupported(json: node) }
    if tree.nodes[node].kind == .scalar, values.hasUnsupportedType(node) {
      return reportUnsupported(
        "a value has a type that SOPS does not support", at: node,
        because: "integers must not exceed 9223372036854775807, and a value must match its YAML tag"
      )
    }
    guard let meaning = tree.extras[node]?.expandedTag, meaning != "!" else { return }
    if !meaning.hasPrefix(Self.coreTagPrefix) {
      reportUnsupported(
        "a custom tag cannot be encrypted", at: node, because: "SOPS drops such tags")
    }
  }

  /// Whether an integer literal is so large that it parses as a float.
  private func isOversizedInteger(_ node: Int) -> Bool {
    let place = tree.nodes[node]
    guard place.kind == .scalar, place.style == .plain, case .number = values.value(of: node) else {
      return false
    }
    let bytes = values.scalar.value(of: place, extras: tree.extras[node])
    let digits =
      bytes.first.map { $0 == 0x2B || $0 == 0x2D } == true ? bytes.dropFirst() : bytes[...]
    return digits.count > 18 && digits.allSatisfy { (48...57).contains($0) || $0 == 0x5F }
  }

  private mutating func checkSupported(json node: Int) {
    let place = tree.nodes[node]
    guard place.kind == .scalar else { return }
    if place.style == .plain, values.hasUnsupportedType(node) {
      reportUnsupported(
        "a number is too large for SOPS", at: node,
        because: "SOPS reads numbers as 64-bit integers or floating-point numbers")
    } else if place.style == .double,
      !JSONString.decode(text, (place.start + 1)..<(place.end - 1)).isLossless
    {
      reportUnsupported(
        "a string contains an unpaired UTF-16 surrogate", at: node,
        because: "SOPS replaces it, so the decrypted file would differ from the original")
    }
  }
}

/// Resolves the scalars of a tree to typed values.
struct ScalarResolver {
  let tree: TextTree
  let scalar: YAMLScalar

  /// Returns the value of a scalar or scalar alias.
  func value(of node: Int) -> SOPSValue {
    let bytes = scalar.value(of: tree.nodes[node], extras: tree.extras[node])
    return typedValue(bytes, node) ?? .text(bytes)
  }

  /// Whether SOPS would write a scalar with another spelling, or with quotes that change its meaning.
  func isRespelled(_ node: Int, as value: SOPSValue) -> Bool {
    if let text = value.textBytes { return !scalar.isJSON && losesType(node, text) }
    guard value != .null else { return false }
    let bytes: [UInt8] = scalar.value(of: tree.nodes[node], extras: tree.extras[node])
    let position = YAMLScalarEncoder.Position(style: .plain, isInFlow: false)
    return scalar.isJSON
      ? JSONScalarEncoder.encode(value) != bytes
      : YAMLScalarEncoder.encode(value, at: position) != .inline(bytes)
  }

  /// Whether a value that SOPS reads as a string has another type for Ansible and kubectl, which read YAML 1.1.
  private func losesType(_ node: Int, _ text: [UInt8]) -> Bool {
    if let tag = tree.extras[node]?.expandedTag {
      return tag == "tag:yaml.org,2002:binary" && UTF8.isValid(text)
    }
    // Ansible reads `y` and `n` as strings.
    return tree.nodes[node].style == .plain && text.count > 1
      && YAMLScalarEncoder.isYAML11Literal(text)
  }

  /// Whether a list item is a comment that SOPS has encrypted.
  ///
  /// SOPS stores such comments as items and restores them on decryption, so they do not affect list indices.
  func isEncryptedComment(_ node: Int) -> Bool {
    guard tree.nodes[node].kind == .scalar, case .text(let bytes) = value(of: node) else {
      return false
    }
    return CipherText(bytes)?.type == "comment"
  }

  /// Whether the scalar's type is unsupported by SOPS.
  func hasUnsupportedType(_ node: Int) -> Bool {
    let plain = tree.nodes[node]
    // Skip most scalars without decoding them. Only numbers and tagged values can have an unsupported type.
    let isLong = plain.style == .plain && plain.end - plain.start > 18
    guard isLong || scalar.isJSON || tree.extras[node]?.tag != nil else { return false }
    return typedValue(scalar.value(of: plain, extras: tree.extras[node]), node) == nil
  }

  private func typedValue(_ bytes: [UInt8], _ node: Int) -> SOPSValue? {
    let isPlain = tree.nodes[node].style == .plain
    if scalar.isJSON { return isPlain ? jsonValue(bytes) : .text(bytes) }
    guard let meaning = tree.extras[node]?.expandedTag, meaning != "!" else {
      return isPlain ? YAMLResolver.resolve(bytes) : .text(bytes)
    }
    switch meaning {
    case "tag:yaml.org,2002:str": return .text(bytes)
    case "tag:yaml.org,2002:binary":
      // The base64 text may contain line breaks anywhere.
      let letters = bytes.filter { $0 != 0x0A && $0 != 0x0D }
      return Base64.decode(String(decoding: letters, as: UTF8.self)).map { .text($0) }
    case "tag:yaml.org,2002:null":
      return YAMLResolver.resolve(bytes) == .null ? .null : nil
    case "tag:yaml.org,2002:bool":
      guard case .boolean? = YAMLResolver.resolve(bytes) else { return nil }
    case "tag:yaml.org,2002:int":
      guard case .integer? = YAMLResolver.resolve(bytes) else { return nil }
    case "tag:yaml.org,2002:float":
      if case .integer(let whole)? = YAMLResolver.resolve(bytes) { return .number(Double(whole)) }
      guard case .number? = YAMLResolver.resolve(bytes) else { return nil }
    case "tag:yaml.org,2002:timestamp":
      guard case .time? = YAMLResolver.resolve(bytes) else { return nil }
    default: return .text(bytes)
    }
    return YAMLResolver.resolve(bytes)
  }
}

extension ScalarResolver {
  /// Parses a JSON literal or number.
  ///
  /// As in SOPS 3.13.2 and later, an integer that fits in Int64 is not converted to a float.
  private func jsonValue(_ bytes: [UInt8]) -> SOPSValue? {
    switch bytes.first {
    case UInt8(ascii: "t"): return .boolean(true)
    case UInt8(ascii: "f"): return .boolean(false)
    case UInt8(ascii: "n"): return .null
    default:
      let text = String(decoding: bytes, as: UTF8.self)
      if let integer = Int64(text) { return .integer(integer) }
      guard let number = Double(text), number.isFinite else { return nil }
      return .number(number)
    }
  }
}

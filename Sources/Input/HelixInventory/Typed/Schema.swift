internal import HelixModel

/// The structure of cluster.yaml, linode.yaml or aws.yaml, used to validate the file and to generate its JSON Schema.
package indirect enum Schema: Sendable {
  /// Any scalar, read as a string; `example` appears in error messages.
  case text(example: String)
  /// One of a fixed set of strings.
  case enumeration([String])
  case integer(ClosedRange<Int>)
  case bool
  /// A duration, such as `300` (seconds), `90s`, `5m` or `1h30m`.
  case duration
  /// A duration that may also be zero.
  case durationOrZero
  /// A number of nodes, such as `5` or `25%`.
  case nodeCount
  /// `{ secret: NAME }`: the name of a secret, never its value.
  case secret
  case list(of: Schema)
  /// A mapping that allows only these keys.
  case fields([Field])
  /// A mapping with arbitrary keys whose values share a schema.
  case mapping(of: Schema)
  /// A mapping whose keys are validated elsewhere.
  case openMapping
  /// Either of two schemas, tried in order.
  ///
  /// If neither matches, the errors are reported against the second schema.
  case either(Schema, Schema)

  /// Advice for common mistakes in the value of a field.
  struct Hints: Sendable {
    /// The remedies for unsupported keys that users expect, by key.
    var unknownKeys: [String: Remedy] = [:]
    /// Whether the value is the text of a file, which may have been pasted without `|`.
    var isFileText = false
    /// The remedy for a value that was not meant as a template.
    var template: String?
  }

  /// One key of a mapping.
  package struct Field: Sendable {
    package var key: String
    package var schema: Schema
    package var isRequired: Bool
    /// The description in the JSON Schema and the reference pages.
    ///
    /// The description of a required key must start with a noun phrase ("The …"), because error messages quote it.
    package var documentation: String
    /// The default value, or nil if the key has no fixed default.
    var defaultValue: Value?
    var hints = Hints()

    func with(_ hints: Hints) -> Field {
      var field = self
      field.hints = hints
      return field
    }

    package static func required(_ key: String, _ schema: Schema, _ meaning: String) -> Field {
      Field(key: key, schema: schema, isRequired: true, documentation: meaning)
    }

    static func optional(
      _ key: String, _ schema: Schema, _ meaning: String, default value: Value? = nil
    ) -> Field {
      Field(
        key: key, schema: schema, isRequired: false, documentation: meaning, defaultValue: value)
    }

    /// The first sentence of the description, as a phrase for an error message.
    var summaryPhrase: String {
      let sentence = (documentation + " ").split(separator: ". ").first ?? ""
      return sentence.prefix(1).lowercased() + String(sentence.dropFirst())
    }

    /// The JSON Schema of the key's value, with its annotations.
    fileprivate var json: JSONSchema {
      schema.json.withDescription(documentation).defaulting(to: defaultValue)
    }
  }

  /// A description of the expected value, for error messages.
  var expectedValue: String {
    switch self {
    case .text(let example): "a string such as \(example)"
    case .enumeration(let values): "one of " + values.joined(separator: ", ")
    case .integer(let range) where range.upperBound == .max:
      "an integer of at least \(range.lowerBound)"
    case .integer(let range): "an integer from \(range.lowerBound) to \(range.upperBound)"
    case .nodeCount:
      "an integer from 1 to \(NodeCountSyntax.maximum) or a percentage from 1% to 100%"
    case .bool: "true or false"
    case .duration, .durationOrZero: "a duration such as 300s or 5m"
    case .secret: "a secret reference such as { secret: NAME }"
    case .list: "a list"
    case .fields, .mapping, .openMapping: "a mapping"
    case .either(let first, let second): "\(first.expectedValue), or \(second.expectedValue)"
    }
  }
}

extension Schema {
  /// The equivalent JSON Schema.
  var json: JSONSchema {
    switch self {
    case .text: .scalar
    case .enumeration(let words): .enumeration(words)
    case .integer(let range):
      .integer(from: range.lowerBound, to: range.upperBound == .max ? nil : range.upperBound)
    case .nodeCount: NodeCountSyntax.json
    case .bool: .bool()
    case .duration, .durationOrZero: .duration
    case .secret: .object(["secret": .scalar.withDescription("The name of the secret.")])
    case .list(let inner): .list(of: inner.json)
    case .fields(let fields):
      .object(
        fields.reduce(into: [:]) {
          $0[$1.isRequired ? $1.key : "\($1.key)?"] = $1.json
        })
    case .mapping(of: let inner): .mapping(of: inner.json)
    case .openMapping: .openObject()
    case .either(let first, let second): .any([first.json, second.json])
    }
  }
}

extension Value {
  /// Returns a duration as a user would write it: `90s` or `5m`.
  static func duration(seconds: Int) -> Value {
    .text(seconds.isMultiple(of: 60) ? "\(seconds / 60)m" : "\(seconds)s")
  }

  /// Returns a list of values without source locations.
  static func list(of values: [Value]) -> Value {
    .list(values.map { YAMLNode($0, at: SourceLocation(file: "")) })
  }
}

/// The JSON Schemas of cluster.yaml, linode.yaml and aws.yaml, for editors and for `helix-infra schema`.
package enum DocumentSchemas {
  /// The files that have a schema.
  package static let files = ["cluster.yaml", "linode.yaml", "aws.yaml"]

  /// Returns the JSON Schema for a file name, or nil if there is none.
  package static func schema(of file: String) -> String? {
    switch file {
    case "cluster.yaml": ClusterDocument.schema.json.document(title: "A k3s cluster")
    case "linode.yaml": LinodeDocument.schema.json.document(title: "Linode node pools")
    case "aws.yaml": AWSDocument.schema.json.document(title: "AWS failover targets")
    default: nil
    }
  }
}

/// Typed access to a mapping that `SchemaValidator` has checked; invalid values are returned as nil.
struct Fields {
  let mapping: Mapping
  let location: SourceLocation

  init?(_ node: YAMLNode?) {
    guard let node, let mapping = node.mapping else { return nil }
    self.mapping = mapping
    location = node.location
  }

  /// Returns the entry for a key, treating a null value as absent.
  func entry(_ key: String) -> Mapping.Entry? {
    mapping.entry(key).flatMap { $0.value.value == .null ? nil : $0 }
  }

  subscript(key: String) -> YAMLNode? { entry(key)?.value }

  func text(_ key: String) -> Located<String>? {
    guard let node = self[key], let text = node.scalarText, !text.isEmpty else { return nil }
    return Located(text, at: node.location)
  }

  func integer(_ key: String) -> Int? {
    guard case .integer(let number) = mapping[key]?.value else { return nil }
    return number
  }

  func bool(_ key: String) -> Bool? {
    guard case .bool(let boolean) = mapping[key]?.value else { return nil }
    return boolean
  }

  func seconds(_ key: String) -> Int? { mapping[key].flatMap(DurationParser.seconds) }

  func secret(_ key: String) -> Located<SecretName>? {
    guard let name = Fields(mapping[key])?.text("secret"), SecretNameSyntax.isName(name.value)
    else {
      return nil
    }
    return Located(SecretName(name.value), at: name.location)
  }

  /// Returns a list of strings, treating a single string as a one-element list.
  func texts(_ key: String) -> [Located<String>] {
    let node = self[key]
    return (node?.list ?? node.map { [$0] } ?? []).compactMap { element in
      element.scalarText.map { Located($0, at: element.location) }
    }
  }

  func fields(_ key: String) -> Fields? { Fields(mapping[key]) }

  func mappingOrEmpty(_ key: String) -> Mapping { mapping[key]?.mapping ?? Mapping() }
}

extension Fields {
  /// The API server address, either a managed virtual IP or an external address.
  var endpoint: Located<String>? { text("endpoint") ?? fields("endpoint")?.text("address") }

  /// Whether the endpoint is a virtual IP, which has the form `{ address: … }`.
  var declaresVirtualIP: Bool { fields("endpoint") != nil }

  /// Returns an error for each entry under `key` that is not in CIDR notation.
  func networkProblems(in key: String = "allow", because reason: String) -> [Diagnostic] {
    texts(key).filter { CIDR($0.value) == nil }.map { network in
      let address = CIDR(addressOrNetwork: network.value.prefix { $0 != "/" })
      let lengthRule = address.map { "the prefix length must be a number from 0 to \($0.length)" }
      return Diagnostic(
        "invalid network \"\(network.value)\"",
        reason: network.value.contains("/") ? lengthRule ?? reason : reason,
        remedy: "use CIDR notation, for example 203.0.113.7/32 or 203.0.113.0/24",
        at: network.location)
    }
  }
}

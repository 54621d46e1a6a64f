internal import HelixModel

/// A JSON Schema (2020-12), put together from the schemas of its parts.
package struct JSONSchema: Sendable {
  private var keywords: [String: Value]

  private init(_ type: String, _ meaning: String, _ further: [String: Value?] = [:]) {
    keywords = further.compactMapValues { $0 }
    keywords["type"] = .text(type)
    if !meaning.isEmpty { keywords["description"] = .text(meaning) }
  }

  private init(_ keywords: [String: Value]) { self.keywords = keywords }

  /// The text of the schema; `definitions` are what `reference` names.
  package func document(title: String, definitions: [String: JSONSchema] = [:]) -> String {
    var whole = keywords
    whole["$schema"] = .text("https://json-schema.org/draft/2020-12/schema")
    whole["title"] = .text(title)
    if !definitions.isEmpty { whole["$defs"] = Self.mapping(definitions.mapValues(\.value)) }
    return JSONText.write(Self.mapping(whole))
  }

  /// The schema with a description.
  func described(_ meaning: String) -> JSONSchema {
    meaning.isEmpty ? self : and(JSONSchema(["description": .text(meaning)]))
  }

  /// Returns the schema with a default, if there is one.
  func defaulting(to value: Value?) -> JSONSchema {
    value.map { and(JSONSchema(["default": $0])) } ?? self
  }

  /// The schema, marked as deprecated.
  var deprecated: JSONSchema { and(JSONSchema(["deprecated": .bool(true)])) }

  private var value: Value { Self.mapping(keywords) }

  private static func mapping(_ entries: [String: Value]) -> Value {
    .mapping(Mapping(entries.map { .init(key: $0, keyLocation: nowhere, value: node($1)) }))
  }

  private static func list(_ words: [String]) -> Value { .list(words.map { node(.text($0)) }) }

  private static func list(_ schemas: [JSONSchema]) -> Value {
    .list(schemas.map { node($0.value) })
  }

  private static func node(_ value: Value) -> YAMLNode { YAMLNode(value, at: nowhere) }

  private static let nowhere = SourceLocation(file: "")
}

// MARK: - Single values

extension JSONSchema {
  package static func string(
    _ meaning: String = "", pattern: String? = nil, format: String? = nil
  ) -> JSONSchema {
    JSONSchema(
      "string", meaning, ["pattern": pattern.map { .text($0) }, "format": format.map { .text($0) }])
  }

  package static func integer(
    _ meaning: String = "", from minimum: Int? = nil, to maximum: Int? = nil
  ) -> JSONSchema {
    JSONSchema(
      "integer", meaning,
      ["minimum": minimum.map { .integer($0) }, "maximum": maximum.map { .integer($0) }])
  }

  package static func number(_ meaning: String = "", from minimum: Int? = nil) -> JSONSchema {
    JSONSchema("number", meaning, ["minimum": minimum.map { .integer($0) }])
  }

  package static func bool(_ meaning: String = "") -> JSONSchema { JSONSchema("boolean", meaning) }

  /// Text that may stand in YAML without quotation marks.
  static let scalar = JSONSchema(["type": list(["string", "number", "boolean"])])

  /// Seconds, as a number or as Go writes a duration.
  static let duration = JSONSchema([
    "type": list(["string", "integer"]), "pattern": .text("^([0-9]+[hms])+$"),
  ])

  package static func constant(_ text: String) -> JSONSchema { JSONSchema(["const": .text(text)]) }

  package static func exactly(_ number: Int) -> JSONSchema {
    JSONSchema(["const": .integer(number)])
  }

  package static func word(_ words: [String], _ meaning: String = "") -> JSONSchema {
    JSONSchema(["enum": list(words)]).described(meaning)
  }

  /// What `document` defines under a name.
  package static func reference(_ name: String, _ meaning: String = "") -> JSONSchema {
    JSONSchema(["$ref": .text("#/$defs/\(name)")]).described(meaning)
  }
}

// MARK: - Lists and objects

extension JSONSchema {
  package static func list(
    of element: JSONSchema, _ meaning: String = "", upTo count: Int? = nil
  ) -> JSONSchema {
    JSONSchema("array", meaning, ["items": element.value, "maxItems": count.map { .integer($0) }])
  }

  /// An object with just these properties, of which those with a `?` may be absent.
  package static func object(
    _ properties: [String: JSONSchema], _ meaning: String = ""
  ) -> JSONSchema {
    openObject(properties, meaning).and(JSONSchema(["additionalProperties": .bool(false)]))
  }

  /// An object that may have other properties, too.
  package static func openObject(
    _ properties: [String: JSONSchema] = [:], _ meaning: String = ""
  ) -> JSONSchema {
    JSONSchema("object", meaning).and(.properties(properties))
  }

  /// An object with free names.
  package static func mapping(of element: JSONSchema, _ meaning: String = "") -> JSONSchema {
    JSONSchema("object", meaning, ["additionalProperties": element.value])
  }

  /// An object that has one property only.
  package var single: JSONSchema {
    and(JSONSchema(["minProperties": .integer(1), "maxProperties": .integer(1)]))
  }

  /// What an object's properties must be; those with a `?` may be absent.
  package static func properties(_ properties: [String: JSONSchema]) -> JSONSchema {
    var keywords: [String: Value] = [:]
    let required = properties.keys.filter { !$0.hasSuffix("?") }
    if !required.isEmpty { keywords["required"] = list(required.sorted()) }
    if !properties.isEmpty {
      let schemas = properties.map { ($0.split(separator: "?").joined(), $1.value) }
      keywords["properties"] = mapping(Dictionary(uniqueKeysWithValues: schemas))
    }
    return JSONSchema(keywords)
  }
}

// MARK: - Together

extension JSONSchema {
  /// What another schema says, too.
  package func and(_ other: JSONSchema) -> JSONSchema {
    JSONSchema(keywords.merging(other.keywords) { $1 })
  }

  package static func all(_ schemas: [JSONSchema]) -> JSONSchema {
    JSONSchema(["allOf": list(schemas)])
  }

  package static func any(_ schemas: [JSONSchema]) -> JSONSchema {
    JSONSchema(["anyOf": list(schemas)])
  }

  /// Just one of several.
  package static func one(_ schemas: [JSONSchema]) -> JSONSchema {
    JSONSchema(["oneOf": list(schemas)])
  }

  /// An object with some properties, whatever they are.
  package static func having(_ properties: String...) -> JSONSchema {
    JSONSchema(["required": list(properties)])
  }

  /// What else holds where a property has one of some values, and what holds elsewhere.
  package static func when(
    _ property: String, is value: JSONSchema, _ then: JSONSchema, otherwise: JSONSchema? = nil
  ) -> JSONSchema {
    var keywords = ["if": properties([property + "?": value]).value, "then": then.value]
    if let otherwise { keywords["else"] = otherwise.value }
    return JSONSchema(keywords)
  }

  package static func lacking(_ property: String) -> JSONSchema {
    JSONSchema(["not": having(property).value])
  }
}

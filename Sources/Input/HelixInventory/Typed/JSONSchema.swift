internal import HelixModel

/// A composable JSON Schema (draft 2020-12).
package struct JSONSchema: Sendable {
  private var keywords: [String: Value]

  private init(_ type: String, _ description: String, _ extraKeywords: [String: Value?] = [:]) {
    keywords = extraKeywords.compactMapValues { $0 }
    keywords["type"] = .text(type)
    if !description.isEmpty { keywords["description"] = .text(description) }
  }

  private init(_ keywords: [String: Value]) { self.keywords = keywords }

  /// Serializes the schema as a JSON document, with `definitions` under `$defs`.
  package func document(title: String, definitions: [String: JSONSchema] = [:]) -> String {
    var whole = keywords
    whole["$schema"] = .text("https://json-schema.org/draft/2020-12/schema")
    whole["title"] = .text(title)
    if !definitions.isEmpty { whole["$defs"] = Self.mapping(definitions.mapValues(\.value)) }
    return JSONText.write(Self.mapping(whole))
  }

  /// Returns the schema with a description.
  func withDescription(_ description: String) -> JSONSchema {
    description.isEmpty ? self : and(JSONSchema(["description": .text(description)]))
  }

  /// Returns the schema with a default, if there is one.
  func defaulting(to value: Value?) -> JSONSchema {
    value.map { and(JSONSchema(["default": $0])) } ?? self
  }

  private var value: Value { Self.mapping(keywords) }

  private static func mapping(_ entries: [String: Value]) -> Value {
    .mapping(Mapping(entries.map { .init(key: $0, keyLocation: noLocation, value: node($1)) }))
  }

  private static func list(_ words: [String]) -> Value { .list(words.map { node(.text($0)) }) }

  private static func list(_ schemas: [JSONSchema]) -> Value {
    .list(schemas.map { node($0.value) })
  }

  private static func node(_ value: Value) -> YAMLNode { YAMLNode(value, at: noLocation) }

  private static let noLocation = SourceLocation(file: "")
}

// MARK: - Scalars

extension JSONSchema {
  package static func string(
    _ description: String = "", pattern: String? = nil, format: String? = nil
  ) -> JSONSchema {
    JSONSchema(
      "string", description,
      ["pattern": pattern.map { .text($0) }, "format": format.map { .text($0) }])
  }

  package static func integer(
    _ description: String = "", from minimum: Int? = nil, to maximum: Int? = nil
  ) -> JSONSchema {
    JSONSchema(
      "integer", description,
      ["minimum": minimum.map { .integer($0) }, "maximum": maximum.map { .integer($0) }])
  }

  package static func number(_ description: String = "", from minimum: Int? = nil) -> JSONSchema {
    JSONSchema("number", description, ["minimum": minimum.map { .integer($0) }])
  }

  package static func bool(_ description: String = "") -> JSONSchema {
    JSONSchema("boolean", description)
  }

  /// A string, including an unquoted string that YAML parses as a number or boolean.
  static let scalar = JSONSchema(["type": list(["string", "number", "boolean"])])

  /// A number of seconds or a Go duration string.
  static let duration = JSONSchema([
    "type": list(["string", "integer"]), "pattern": .text("^([0-9]+[hms])+$"),
  ])

  package static func constant(_ text: String) -> JSONSchema { JSONSchema(["const": .text(text)]) }

  package static func exactly(_ number: Int) -> JSONSchema {
    JSONSchema(["const": .integer(number)])
  }

  package static func enumeration(_ words: [String], _ description: String = "") -> JSONSchema {
    JSONSchema(["enum": list(words)]).withDescription(description)
  }

  /// Returns a `$ref` to one of the definitions passed to `document`.
  package static func reference(_ name: String, _ description: String = "") -> JSONSchema {
    JSONSchema(["$ref": .text("#/$defs/\(name)")]).withDescription(description)
  }
}

// MARK: - Lists and objects

extension JSONSchema {
  package static func list(
    of element: JSONSchema, _ description: String = "", upTo count: Int? = nil
  ) -> JSONSchema {
    JSONSchema(
      "array", description, ["items": element.value, "maxItems": count.map { .integer($0) }])
  }

  /// Returns a schema for an object with only these properties; names that end in `?` are optional.
  package static func object(
    _ properties: [String: JSONSchema], _ description: String = ""
  ) -> JSONSchema {
    openObject(properties, description).and(JSONSchema(["additionalProperties": .bool(false)]))
  }

  /// Returns a schema for an object that allows additional properties.
  package static func openObject(
    _ properties: [String: JSONSchema] = [:], _ description: String = ""
  ) -> JSONSchema {
    JSONSchema("object", description).and(.properties(properties))
  }

  /// Returns a schema for an object with arbitrary keys.
  package static func mapping(of element: JSONSchema, _ description: String = "") -> JSONSchema {
    JSONSchema("object", description, ["additionalProperties": element.value])
  }

  /// The schema, restricted to objects with exactly one property.
  package var withSingleProperty: JSONSchema {
    and(JSONSchema(["minProperties": .integer(1), "maxProperties": .integer(1)]))
  }

  /// Returns the `properties` and `required` keywords; names that end in `?` are optional.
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

// MARK: - Composition

extension JSONSchema {
  /// Merges the keywords of two schemas; `other` takes precedence.
  package func and(_ other: JSONSchema) -> JSONSchema {
    JSONSchema(keywords.merging(other.keywords) { $1 })
  }

  package static func all(_ schemas: [JSONSchema]) -> JSONSchema {
    JSONSchema(["allOf": list(schemas)])
  }

  package static func any(_ schemas: [JSONSchema]) -> JSONSchema {
    JSONSchema(["anyOf": list(schemas)])
  }

  /// Returns a schema that requires exactly one of `schemas` to match.
  package static func oneOf(_ schemas: [JSONSchema]) -> JSONSchema {
    JSONSchema(["oneOf": list(schemas)])
  }

  /// Returns a schema that requires the properties, with any values.
  package static func requiringProperties(_ properties: String...) -> JSONSchema {
    JSONSchema(["required": list(properties)])
  }

  /// Returns an `if`/`then`/`else` schema that depends on the value of a property.
  package static func when(
    _ property: String, is value: JSONSchema, _ then: JSONSchema, otherwise: JSONSchema? = nil
  ) -> JSONSchema {
    var keywords = ["if": properties([property + "?": value]).value, "then": then.value]
    if let otherwise { keywords["else"] = otherwise.value }
    return JSONSchema(keywords)
  }

  package static func forbiddingProperty(_ property: String) -> JSONSchema {
    JSONSchema(["not": requiringProperties(property).value])
  }
}

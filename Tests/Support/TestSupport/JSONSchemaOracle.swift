package import Foundation

/// Python's jsonschema, used as an independent validator.
package enum JSONSchemaOracle {
  package static let isInstalled = (try? run("python3", ["-c", "import jsonschema"]).status) == 0

  /// Validates documents against a schema, and stops at the first invalid document.
  package static func check(_ documents: [URL], against schema: String) throws -> ProcessResult {
    let file = FileManager.default.temporaryDirectory
      .appending(path: "helix-schema-\(UUID().uuidString)")
    defer { try? FileManager.default.removeItem(at: file) }
    try schema.write(to: file, atomically: true, encoding: .utf8)
    let program = """
      import json, jsonschema, sys
      schema = json.load(open(sys.argv[1]))
      validator = jsonschema.validators.validator_for(schema)
      validator.check_schema(schema)
      for path in sys.argv[2:]: validator(schema).validate(json.load(open(path)))
      """
    return try run("python3", ["-c", program, file.path] + documents.map(\.path))
  }
}

package import FoundationEssentials
package import HelixModel

extension Encodable {
  /// Returns pretty-printed JSON; equal values produce identical bytes.
  package func jsonDocument(_ commands: (any CommandRenderer)? = nil) throws -> Data {
    try json([.prettyPrinted], commands)
  }

  /// Returns one line of JSON, including the newline.
  package func jsonLine(_ commands: (any CommandRenderer)? = nil) throws -> Data {
    try json([], commands)
  }

  private func json(_ layout: JSONEncoder.OutputFormatting, _ commands: (any CommandRenderer)?)
    throws
    -> Data
  {
    let encoder = JSONEncoder()
    if let commands, let key = CodingUserInfoKey.commandRenderer {
      encoder.userInfo[key] = commands
    }
    encoder.outputFormatting = layout.union([.sortedKeys, .withoutEscapingSlashes])
    return try encoder.encode(self) + Data("\n".utf8)
  }
}

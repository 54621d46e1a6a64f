package import FoundationEssentials
package import HelixModel
import HelixSystem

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

/// Files that only their owner may read.
package enum OwnerOnlyFile {
  /// Writes a file atomically.
  ///
  /// - Throws: a `Diagnostic` when it cannot be written.
  package static func write(_ data: Data, to path: String) throws(Diagnostic) {
    // Accept only regular files. The atomic rename would replace a device or a symbolic link such as /dev/stdout.
    let type = try? FileManager.default.attributesOfItem(atPath: path)[.type] as? FileAttributeType
    guard type == nil || type == .typeRegular else {
      throw Diagnostic(
        "cannot write \"\(path)\"", reason: "the path exists and is not a regular file",
        remedy: "specify a regular file or a new path")
    }
    do {
      try LocalFile.replace(path, with: data)
    } catch {
      throw Diagnostic(
        "cannot write \"\(path)\"", reason: error.reason,
        remedy: "specify a path in a writable directory")
    }
  }
}

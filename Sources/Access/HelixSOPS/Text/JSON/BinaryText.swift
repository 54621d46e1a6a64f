import HelixModel
import HelixYAML

/// Support for binary files.
///
/// The plaintext is arbitrary bytes. The encrypted form is a JSON envelope that holds the content as one string.
extension SOPSText {
  /// Parses a binary file.
  ///
  /// If the file is not a SOPS JSON envelope, its entire content becomes a single value.
  init(binary bytes: [UInt8], file: String) {
    if let wrapped = Self.parseEnvelope(bytes, file: file) {
      self = wrapped
      return
    }
    format = .binary
    self.file = file
    self.bytes = bytes
    metadata = nil
    unsupportedContent = []
    documentCount = 1
    body = .rawBinary
    items = [
      SOPSItem(
        document: 0, parentPath: nil, step: .key("data"), value: .text(bytes),
        activeCommentIndex: -1,
        location: .start(of: file))
    ]
  }

  private static func parseEnvelope(_ bytes: [UInt8], file: String) -> SOPSText? {
    let blanks: [UInt8] = [0x20, 0x09, 0x0A, 0x0D]
    guard bytes.first(where: { !blanks.contains($0) }) == UInt8(ascii: "{"),
      let (tree, text) = try? TextTree.parseJSON(bytes),
      let wrapped = try? SOPSText(tree, text: text, bytes: bytes, format: .binary, file: file),
      wrapped.metadata != nil, wrapped.items.contains(where: { $0.path == [.key("data")] })
    else { return nil }
    return wrapped
  }

  /// Replaces the value of a binary file.
  ///
  /// Returns the raw bytes if `metadata` is nil, and a JSON envelope otherwise.
  func replacingBinary(
    _ edits: [Int: Replacement], metadata: MetadataValue?
  ) throws(Diagnostic) -> [UInt8] {
    let index = items.firstIndex { $0.path == [.key("data")] } ?? 0
    if case .tree(let tree) = body, metadata != nil {
      return try TreeFileEditor.replacing(self, tree, edits, metadata: metadata)
    }
    let bytes = StringValueEncoder.text(of: edits[index]?.newValue ?? items[index].value)
    guard let metadata else { return bytes }
    guard let data = JSONScalarEncoder.encode(.text(bytes)) else {
      throw Diagnostic(
        "cannot store unencrypted binary data in JSON", at: items[index].location)
    }
    let writer = JSONWriter(indentUnit: [0x09], lineBreak: [0x0A])
    let fields = Array("{\n\t\"data\": ".utf8) + data + Array(",\n\t".utf8)
    return fields + writer.member(SOPSTree.Field("sops", metadata.sorted.tree), level: 1)
      + Array("\n}\n".utf8)
  }
}
